"""What every store must do through a mount. Results are read at the store, never from the mount alone.

A shared case prepares its own directory at the store, and yields. Then the data set is started, for
all of them together, and each goes on with its directory of the mount. The other cases start a data
set themselves.
"""

import hashlib
import os
import random
import shutil
from dataclasses import dataclass
from pathlib import Path
from urllib.parse import quote, urlencode

from clients import ADMIN, ENDPOINT, MIB, ROLE, prefix_policy
from data_set import STATE, DataSet, eventually

ODD_NAMES = [
    "a b",
    " leading",
    "trailing ",
    "plus+sign",
    "100%",
    "%2F",
    "q?x=1&y",
    "hash#tag",
    "semi;colon",
    "a:b,c=d@e$",
    "<xml>&amp;",
    "quote\"and'",
    "back\\slash",
    "star*[x]{y}(z)",
    "~^`|!",
    "-rf",
    "..dots..",
    "caf\u00e9",
    "cafe\u0301",
    "\u6570\u636e\U0001f9ea",
    "n" * 200,
]
ATTRIBUTES = {
    "ContentType": "video/mp4",
    "CacheControl": "max-age=60",
    "ContentDisposition": "attachment",
    "Metadata": {"camera": "north gate"},
}
TAGS = {"team": "vision", "keep": "1 year"}


@dataclass
class Case:
    function: object
    needs: tuple
    shared: bool
    writes: bool


CASES = {}


def case(*needs, shared=True, writes=True):
    def register(function):
        name = function.__name__.strip("_").replace("_", "-")
        CASES[name] = Case(function, needs, shared, writes)
        return function

    return register


def noise(size, seed):
    return random.Random(seed).randbytes(size)


def digest(data):
    return data if len(data) <= 40 else (len(data), hashlib.sha256(data).hexdigest())


def same(found, expected, what):
    assert found == expected, f"{what}: {found!r:.700}, expected {expected!r:.700}"


def files_of(directory):
    return sorted(
        str(Path(parent, name).relative_to(directory))
        for parent, _, names in os.walk(directory, onerror=raise_error)
        for name in names
    )


def raise_error(error):
    raise error


def expect_in_mount(directory, files):
    same(files_of(directory), sorted(files), "files in the mount")
    for name, data in files.items():
        same(digest((directory / name).read_bytes()), digest(data), f"{name} (mount)")


def expect(t, files):
    """After write-back, store and mount have exactly these files."""

    def check_names():
        same(t.origin.names(), sorted(files), f"files in {t.origin.uri}")

    def check_store():
        check_names()
        for name, data in files.items():
            same(digest(t.origin.get(name)), digest(data), f"{t.origin.uri}{name}")

    t.data_set.persist()
    check_store()
    expect_in_mount(t.dir, files)
    t.data_set.final_checks[t.dir] = check_store


def expect_no_directory(origin, name):
    eventually(lambda: same(origin.has_directory(name), False, f"{name}/ is listed"))


def expect_attributes(origin, name):
    found = origin.head(name)
    metadata = {k.lower(): v for k, v in found["Metadata"].items()}
    found["Metadata"] = {
        k: v for k, v in metadata.items() if "goosefs" not in k and k != "mtime"
    }
    same({key: found.get(key) for key in ATTRIBUTES}, ATTRIBUTES, f"headers of {name}")


# ---- reading ----


@case(writes=False)
def list_(t):
    names = [f"f{i:04}" for i in range(t.origin.page + 5)]
    # Directories on both sides of the first page's end, and names that sort around '/'.
    names += [f"{names[0]}-d/x", f"{names[-2]}-d/x", "g-", "g/x", "g0"]
    t.origin.put_all(dict.fromkeys(names, b""))
    yield
    same(files_of(t.dir), sorted(names), "files in the mount")


@case(writes=False)
def read(t):
    files = {"empty": b"", "small": b"small", "d/large": noise(11 * MIB + 1, 1)}
    t.origin.put_all(files)
    yield
    with open(t.dir / "d/large", "rb") as large:
        for offset in (11 * MIB - 2, 5 * MIB - 3):
            found = os.pread(large.fileno(), 8, offset)
            same(found, files["d/large"][offset : offset + 8], f"bytes at {offset}")
    expect_in_mount(t.dir, files)


# ---- writing ----


@case()
def write(t):
    t.origin.put("old", b"old")
    yield
    files = {"empty": b"", "small": b"small", "a/b/deep": noise(3 * MIB + 1, 2)}
    (t.dir / "a/b").mkdir(parents=True)
    (t.dir / "vacant").mkdir()
    for name, data in files.items():
        (t.dir / name).write_bytes(data)
    expect(t, {"old": b"old", **files})
    assert t.origin.has_directory("vacant"), "the empty directory is not at the store"


@case()
def overwrite(t):
    t.origin.put_all({"replaced": b"by another tool", "appended": b"head"})
    yield
    (t.dir / "replaced").write_bytes(b"second")
    with open(t.dir / "appended", "ab") as file:
        file.write(b", tail")
    expect(t, {"replaced": b"second", "appended": b"head, tail"})
    (t.dir / "replaced").write_bytes(b"third!")
    os.truncate(t.dir / "appended", 0)
    expect(t, {"replaced": b"third!", "appended": b""})


@case()
def conflict(t):
    t.origin.put("file", b"first")
    yield
    with open(t.dir / "file", "r+b") as file:
        file.write(b"OURS!")
        file.flush()
        t.origin.put("file", b"by another tool")
    t.data_set.persist()
    names = t.origin.names()
    same([name.split("-")[0] for name in names], ["file", "file.conflict"], "files")
    same([t.origin.get(name) for name in names], [b"by another tool", b"OURS!"], "both")


@case()
def conditions(t):
    """Of the store alone: the manual's table must say what it does."""
    t.origin.put("file", b"first")
    yield
    same(t.origin.conditions("file"), t.store.conditions, "conditional writes")


@case()
def multipart(t):
    t.origin.put("model.tmp", b"replaced by parts")
    yield
    data = noise(MIB + 1, 3) * 65  # workers upload in parts from 64 MiB on
    (t.dir / "model.tmp").write_bytes(data)
    t.data_set.persist()
    if hasattr(t.origin, "head"):
        kind = t.origin.head("model.tmp").get("ContentType", "")
        assert "form" not in kind, f"the object is stored as {kind}"
    (t.dir / "model.tmp").rename(t.dir / "model")
    expect(t, {"model": data})


@case()
def rename_file(t):
    t.origin.put_all({"a": b"a", "b": b"bb", "target": b"lost", "d/x": b"x"})
    yield
    (t.dir / "a").rename(t.dir / "d/moved")
    (t.dir / "b").rename(t.dir / "target")
    expect(t, {"d/moved": b"a", "target": b"bb", "d/x": b"x"})
    (t.dir / "new.tmp").write_bytes(b"saved")
    (t.dir / "new.tmp").rename(t.dir / "target")
    expect(t, {"d/moved": b"a", "target": b"saved", "d/x": b"x"})


@case()
def rename_directory(t):
    t.origin.put_all({"old/a": b"a", "old/sub/b": b"b", "old-neighbour": b"n"})
    yield
    (t.dir / "old/vacant").mkdir()
    (t.dir / "old/own").write_bytes(b"own")
    t.data_set.persist()
    (t.dir / "old").rename(t.dir / "new")
    (t.dir / "new/later").write_bytes(b"later")
    moved = {"new/a": b"a", "new/sub/b": b"b", "new/own": b"own"}
    expect(t, {**moved, "new/later": b"later", "old-neighbour": b"n"})
    assert t.origin.below("new").has_directory("vacant"), "new/vacant is missing"
    expect_no_directory(t.origin, "old")


@case()
def delete(t):
    t.origin.put_all({"file": b"f", "out/a": b"a", "out/sub/b": b"b", "out2": b"o"})
    yield
    (t.dir / "file").unlink()
    shutil.rmtree(t.dir / "out")
    expect(t, {"out2": b"o"})
    expect_no_directory(t.origin, "out")


@case("conditional deletes")
def many_files(t):
    """Enough of them for batch deletes, and for uploads without a HEAD."""
    moved = {f"old/{i}&": b"m" for i in range(5)}
    t.origin.put_all({"gone/theirs": b"first", **moved})
    yield
    made = {f"gone/f{i}": b"%d" % i for i in range(130)}
    for name, data in made.items():
        (t.dir / name).write_bytes(data)
    expect(t, {"gone/theirs": b"first", **moved, **made})
    t.origin.put("gone/theirs", b"by another tool")
    for name in [*made, "gone/theirs"]:
        (t.dir / name).unlink()
    (t.dir / "old").rename(t.dir / "new")
    left = {name.replace("old/", "new/"): b"m" for name in moved}
    expect(t, {"gone/theirs": b"by another tool", **left})


@case("reuse")
def file_in_place_of_directory(t):
    t.origin.put_all({"out/sub/a": b"a", "out2": b"o"})
    yield
    shutil.rmtree(t.dir / "out")
    expect(t, {"out2": b"o"})
    expect_no_directory(t.origin, "out")
    (t.dir / "out").write_bytes(b"now a file")
    expect(t, {"out": b"now a file", "out2": b"o"})


def expect_refused_rename(t, old, new):
    """The object keeps its name, and `fs stat` says why."""
    before = t.origin.names()

    def check_cause():
        path = f"/{(t.dir / new).relative_to(t.data_set.mount)}"
        assert "the server changes paths" in t.data_set.run("fs", "stat", path)

    (t.dir / old).rename(t.dir / new)
    eventually(check_cause)
    (t.dir / new).rename(t.dir / old)
    eventually(lambda: same(t.origin.names(), before, "files after a refused rename"))


@case()
def odd_keys(t):
    names = [name for name in ODD_NAMES if not set(name) & set(t.store.rewrites)]
    refused = [name for name in names if set(name) & set(t.store.refuses)]

    def below(directory):
        kept = [name for name in names if directory != "out" or name not in refused]
        return {f"{directory}/{name}": name.encode() for name in kept}

    t.origin.put_all(below("in +%"))
    yield
    expect_in_mount(t.dir, below("in +%"))
    (t.dir / "out").mkdir()
    for name, data in below("out").items():
        (t.dir / name).write_bytes(data)
    (t.dir / "in +%").rename(t.dir / "moved #?")
    expect(t, below("out") | below("moved #?"))
    for name in refused:
        expect_refused_rename(t, "out/a b", f"out/{name}")
    shutil.rmtree(t.dir / "out")
    expect(t, below("moved #?"))


# ---- what objects have beside their bytes ----


def rename_and_edit(t):
    """Returns the files that the objects "a", "d/b" and "edited" have become."""
    (t.dir / "a").rename(t.dir / "a.txt")
    (t.dir / "d").rename(t.dir / "e")
    with open(t.dir / "edited", "ab") as file:
        file.write(b"+")
    files = {"a.txt": b"x", "e/b": b"x", "edited": b"x+"}
    expect(t, files)
    return files


@case("attributes")
def attributes(t):
    for name in ("a", "d/b", "edited"):
        t.origin.put(name, b"x", **ATTRIBUTES)
    yield
    files = rename_and_edit(t)
    for name in files:
        expect_attributes(t.origin, name)
    (t.dir / "new.json").write_bytes(b"{}")
    expect(t, {**files, "new.json": b"{}"})
    same(t.origin.head("new.json")["ContentType"], "application/json", "a new type")


@case("tags")
def tags(t):
    for name in ("a", "d/b", "edited"):
        t.origin.put(name, b"x", Tagging=urlencode(TAGS, quote_via=quote))
    yield
    for name in rename_and_edit(t):
        same(t.origin.tags(name), TAGS, f"tags of {name}")


# ---- other buckets and other keys ----


def change_everything(t):
    """Needs the file "old" with the bytes b"1". Returns the files that are left."""
    expect_in_mount(t.dir, {"old": b"1"})
    (t.dir / "old").write_bytes(b"22")
    (t.dir / "d").mkdir()
    (t.dir / "d/new").write_bytes(b"new")
    (t.dir / "doomed").write_bytes(b"doomed")
    expect(t, {"old": b"22", "d/new": b"new", "doomed": b"doomed"})
    (t.dir / "old").rename(t.dir / "renamed")
    (t.dir / "d").rename(t.dir / "e")
    (t.dir / "doomed").unlink()
    files = {"renamed": b"22", "e/new": b"new"}
    expect(t, files)
    return files


@case("prefix", shared=False)
def prefix_key(t):
    limited = t.new_origin("shared").for_team(t.name)
    assert not limited.may_write("private"), "the key is not limited"
    # In Ceph not even the bucket's owner may read what the team has written.
    t.origin = limited.below("team")
    t.origin.put("old", b"1")
    with t.mounted(DataSet(t.origin.uri, limited.options)):
        change_everything(t)


@case(shared=False)
def edit_larger_than_cache(t):
    data = noise(129 * MIB, 9)  # the second of its three parts stays unchanged
    t.origin = t.new_origin("edited")
    t.origin.put("big", data)
    with t.mounted(DataSet(t.origin.uri, t.origin.options, cache="48MB")) as data_set:
        with open(t.dir / "big", "r+b") as big:
            os.pwrite(big.fileno(), b"end", len(data))
            os.pwrite(big.fileno(), b"patch", 40 * MIB)
        data_set.persist()
        eventually(lambda: same(t.origin.names(), ["big"], "objects"))
        data = data[: 40 * MIB] + b"patch" + data[40 * MIB + 5 :] + b"end"
        same(digest(t.origin.get("big")), digest(data), "the object")
        logs = b"".join(log.read_bytes() for log in data_set.state.rglob("*.log"))
        has_snapshot = b"makes a snapshot" in logs and b"made no snapshot" not in logs
        same(has_snapshot, t.store.scheme != "webhdfs", "a snapshot was made")


@case()
def edit_after_upload(t):
    data = noise(129 * MIB, 10)  # the store may copy the second of its three parts
    yield
    t.dir.mkdir()
    (t.dir / "big").write_bytes(data)
    t.data_set.persist()
    with open(t.dir / "big", "r+b") as big:
        os.pwrite(big.fileno(), b"end", len(data))
        os.pwrite(big.fileno(), b"patch", 0)
    expect(t, {"big": b"patch" + data[5:] + b"end"})


@case("versions", shared=False)
def versioned_bucket(t):
    t.origin = t.new_origin("versioned")
    t.origin.keep_versions()
    t.origin.put("old", b"1")
    t.origin.put("deleted", b"before the mount")
    t.origin.delete("deleted")
    with t.mounted(DataSet(t.origin.uri, t.origin.options)):
        files = change_everything(t)
        (t.dir / "deleted").write_bytes(b"over a delete marker")
        expect(t, {**files, "deleted": b"over a delete marker"})
    same(t.origin.count_versions("old"), 2, "versions of old")
    same(t.origin.count_versions("doomed"), 1, "versions of doomed")


def expect_no_secret(data_set):
    """Neither in what `up` printed, nor in a command line, log, configuration or journal."""
    secret = ADMIN[1].encode()
    assert ADMIN[1] not in data_set.output, "goosefs up printed the secret"
    files = [path for path in data_set.state.rglob("*") if path.is_file()]
    assert any("journal" in path.parts for path in files), "no journal was searched"
    for path in [*files, *Path("/proc").glob("[0-9]*/cmdline")]:
        try:
            assert secret not in path.read_bytes(), f"{path} has the secret"
        except (FileNotFoundError, ProcessLookupError):
            pass  # gone meanwhile


@case("sts", shared=False)
def role_of_a_profile(t):
    t.origin = t.new_origin("profile")
    t.origin.put("old", b"1")
    (STATE / "credentials").write_text(
        f"[base]\naws_access_key_id = {ADMIN[0]}\naws_secret_access_key = {ADMIN[1]}\n"
    )
    (STATE / "config").write_text(
        f"[profile team]\nrole_arn = {ROLE}\nsource_profile = base\n"
        f"endpoint_url = {ENDPOINT}\n"
    )
    environment = {
        "AWS_PROFILE": "team",
        "AWS_CONFIG_FILE": os.path.relpath(STATE / "config"),
        "AWS_SHARED_CREDENTIALS_FILE": str(STATE / "credentials"),
    }
    with t.mounted(DataSet(t.origin.uri, {}, environment)):
        change_everything(t)
        expect_no_secret(t.data_set)


@case("sts", "prefix", shared=False)
def role_with_a_policy(t):
    bucket = t.new_origin("assumed")
    t.origin = bucket.below("team")
    t.origin.put("old", b"1")
    bucket.put("other/file", b"private")
    options = {
        "fs.s3a.aws.credentials.provider": "org.apache.hadoop.fs.s3a.auth.AssumedRoleCredentialProvider",
        "fs.s3a.assumed.role.arn": ROLE,
        "fs.s3a.assumed.role.policy": prefix_policy(bucket.bucket, "team/"),
    }
    environment = {
        "AWS_ACCESS_KEY_ID": ADMIN[0],
        "AWS_SECRET_ACCESS_KEY": ADMIN[1],
        "AWS_ENDPOINT_URL": ENDPOINT,
    }
    with t.mounted(DataSet(t.origin.uri, options, environment)) as data_set:
        change_everything(t)
        expect_no_secret(data_set)
        # The shell's key may read everything, so a refusal shows that the role's key is used.
        options["goosefs.underfs.s3.endpoint"] = ENDPOINT
        flags = [f"--option={name}={value}" for name, value in options.items()]
        try:
            data_set.run("fs", "mount", *flags, "/other", bucket.below("other").uri)
        except AssertionError as refusal:
            assert "access denied" in str(refusal), refusal
        else:
            raise AssertionError("the role's policy has no effect")
