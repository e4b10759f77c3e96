"""Links, modes, owners and times: what a new data set gets back from the store alone."""

import os
import stat
import subprocess

from cases import case, expect, noise, same
from clients import ADMIN, ENDPOINT, MIB
from data_set import SECONDS, STATE, DataSet, eventually

OLD_NS = 1_500_000_000_123_456_789


def run(*command, **options):
    done = subprocess.run(
        command, capture_output=True, text=True, timeout=SECONDS, check=False, **options
    )
    assert done.returncode == 0, f"{command[0]}: {done.stdout}{done.stderr}"
    return done.stdout


def set_time(path, ns=OLD_NS):
    os.utime(path, ns=(ns, ns), follow_symlinks=False)


def describe(path):
    """What `ls -l` shows, with the target or the bytes."""
    found = path.lstat()
    content = os.readlink(path) if path.is_symlink() else path.read_bytes()
    return stat.filemode(found.st_mode), found.st_uid, found.st_gid, content


def expect_no_difference(source, copy):
    flags = ["-ani", "--checksum", "--delete", "--modify-window=-1"]
    same(run("rsync", *flags, f"{source}/", f"{copy}/"), "", "rsync")


@case()
def hard_links(t):
    t.origin.put("theirs", b"theirs")
    yield
    (t.dir / "d").mkdir()
    (t.dir / "first").write_bytes(b"one")
    for name in ("d/second", "third", "brief"):
        os.link(t.dir / "first", t.dir / name)
    os.link(t.dir / "theirs", t.dir / "d/theirs")
    (t.dir / "brief").unlink()
    theirs = {"theirs": b"theirs", "d/theirs": b"theirs"}
    expect(t, dict.fromkeys(["first", "d/second", "third"], b"one") | theirs)

    with open(t.dir / "third", "ab") as file:
        file.write(b", two")
    (t.dir / "third").rename(t.dir / "moved")
    expect(t, dict.fromkeys(["first", "d/second", "moved"], b"one, two") | theirs)

    (t.dir / "first").unlink()
    (t.dir / "d").rename(t.dir / "e")
    (t.dir / "e/theirs").unlink()
    expect(t, {"e/second": b"one, two", "moved": b"one, two", "theirs": b"theirs"})


@case()
def emptied_directory(t):
    t.origin.put_all({"inbox/job": b"job", "deep/er/file": b"file"})
    yield
    (t.dir / "inbox/job").rename(t.dir / "done")
    (t.dir / "deep/er/file").unlink()
    expect(t, {"done": b"job"})
    assert t.origin.has_directory("inbox"), "inbox/ is gone"
    assert t.origin.below("deep").has_directory("er"), "deep/er/ is gone"


def make_tree(root):
    for name in ("hub/blobs", "hub/snapshots/v1", "bin", "empty", "private", "old/sub"):
        (root / name).mkdir(parents=True)
    (root / "hub/blobs/4f1c").write_bytes(b"weights")
    (root / "hub/snapshots/v1/model").symlink_to("../../blobs/4f1c")
    (root / "bin/python").symlink_to("/usr/bin/python3")
    (root / "bin/dangling").symlink_to("no such\tname \u00e9%41")
    (root / "bin/tool").write_bytes(b"#!/bin/sh\n")
    (root / "bin/tool").chmod(0o4755)
    os.link(root / "bin/tool", root / "bin/alias")
    (root / "private/key").write_bytes(b"")
    (root / "private/key").chmod(0o400)
    (root / "private").chmod(0o2750)
    (root / "old/sub").chmod(0o1777)
    (root / "old/sub/file").write_bytes(b"moves")
    (root / "parts").write_bytes(noise(MIB + 1, 4) * 65)
    for name in ("private", "private/key", "bin/python"):
        os.chown(root / name, 1234, 5678, follow_symlinks=False)
    for name in ("hub/blobs/4f1c", "bin/python", "empty"):
        set_time(root / name)
    set_time(root / "private/key", 0)


def change_tree(root):
    """Of files that the store has already."""
    (root / "parts").chmod(0o600)
    (root / "bin/alias").chmod(0o750)
    os.chown(root / "hub/blobs/4f1c", 42, -1)
    os.chown(root / "hub/snapshots/v1/model", 7, 7, follow_symlinks=False)
    set_time(root / "old/sub/file", OLD_NS + 1)
    (root / "empty").chmod(0o700)
    (root / "old").rename(root / "new")
    set_time(root, OLD_NS + 2)


@case("tree", shared=False)
def tree_outlives_the_data_set(t):
    """Open to all users, since the top of a private bucket hides its stored mode."""
    t.origin = t.new_origin("tree")
    source = STATE / "source"
    make_tree(source)
    with t.mounted(DataSet(t.origin.uri, t.origin.options, allow_other=True)):
        # By default rsync leaves the time of a new directory or link if its second is right.
        run("rsync", "-aH", "--modify-window=-1", f"{source}/", f"{t.dir}/")
        t.data_set.persist()
        for root in (source, t.dir):
            change_tree(root)
        t.data_set.persist()
        # The copy that has changed its mode is no other writer's change.
        for root in (source, t.dir):
            (root / "parts").write_bytes(b"rewritten")
            set_time(root / "parts")
    with t.mounted(DataSet(t.origin.uri, t.origin.options, allow_other=True)):
        expect_no_difference(source, t.dir)
        t.data_set.run("fs", "loadMetadata", "-R", "-F", "/")
        expect_no_difference(source, t.dir)
        # Attributes that were read from the store go with an upload to another key.
        for root in (source, t.dir):
            with open(root / "private/key", "ab") as file:
                file.write(b"edited")
            (root / "private/key").rename(root / "private/rotated")
            set_time(root / "private/rotated")
            set_time(root / "private")
    with t.mounted(DataSet(t.origin.uri, t.origin.options, allow_other=True)):
        expect_no_difference(source, t.dir)


def write_with_rclone(origin, source):
    remote = {
        "TYPE": "s3",
        "PROVIDER": "Other",
        "ENDPOINT": ENDPOINT,
        "ACCESS_KEY_ID": ADMIN[0],
        "SECRET_ACCESS_KEY": ADMIN[1],
        "NO_CHECK_BUCKET": "true",
    }
    environment = {f"RCLONE_CONFIG_S_{name}": value for name, value in remote.items()}
    target = f"s:{origin.bucket}/{origin.prefix}"
    rclone = os.environ["RCLONE_PROGRAM"]
    run(rclone, "copy", "--metadata", "--links", source, target, env=environment)


@case("attributes", "rclone")
def tree_of_rclone(t):
    source = STATE / "for-rclone"
    source.mkdir()
    (source / "tool").write_bytes(b"tool")
    (source / "tool").chmod(0o750)
    os.chown(source / "tool", 1234, 5678)
    set_time(source / "tool")
    for name in ("kept", "moved", "removed", "replaced"):
        (source / name).symlink_to("tool")
    write_with_rclone(t.origin, source)
    yield
    for name in ("tool", "kept"):
        same(describe(t.dir / name), describe(source / name), name)
    same((t.dir / "tool").stat().st_mtime_ns, OLD_NS, "mtime")

    (t.dir / "moved").rename(t.dir / "arrived")
    (t.dir / "removed").unlink()
    (t.dir / "replaced").unlink()
    (t.dir / "replaced").write_bytes(b"a file")
    t.data_set.persist()
    names = ["arrived", "kept.rclonelink", "replaced", "tool"]
    eventually(lambda: same(t.origin.names(), names, "objects"))
    t.data_set.run("fs", "ls", "-f", f"/{t.dir.name}")
    same([os.readlink(t.dir / n) for n in ("arrived", "kept")], ["tool"] * 2, "links")


@case("attributes", "hyphens")
def trees_of_other_mounts(t):
    s3fs = {"mode": "33256", "uid": "12", "gid": "34", "mtime": "1500000000"}
    t.origin.put("s3fs/file", b"x", Metadata=s3fs)
    t.origin.put("s3fs/link", b"file", Metadata={**s3fs, "mode": "41471"})
    t.origin.put("geesefs/link", b"", Metadata={"--symlink-target": "50%25/x"})
    t.origin.put("gcs/link", b"x", Metadata={"goog-reserved-file-is-symlink": "true"})
    t.origin.put("plain/file", b"x")
    yield
    same(describe(t.dir / "s3fs/file"), ("-rwxr-x---", 12, 34, b"x"), "a file")
    same(describe(t.dir / "s3fs/link"), ("lrwxrwxrwx", 12, 34, "file"), "a link")
    same((t.dir / "s3fs/file").stat().st_mtime, 1500000000, "mtime")
    same(os.readlink(t.dir / "geesefs/link"), "50%/x", "an empty object")
    same((t.dir / "geesefs/link").lstat().st_size, 5, "its size")
    same(os.readlink(t.dir / "gcs/link"), "x", "a marked object")
    same(describe(t.dir / "plain/file"), ("-rw-r--r--", 0, 0, b"x"), "no metadata")
