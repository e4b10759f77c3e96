"""master_calls.py STATE: counts the first mount's calls to the masters, by its debug log."""

import errno
import os
import shutil
import subprocess
import sys
import time
from pathlib import Path

STATE = Path(sys.argv[1])
FIRST, SECOND = STATE / "first", STATE / "second"
FILES = 40
ATTEMPTS = 20  # on a starved machine leases and delegations run out
BATCH_SECONDS = 0.04  # a delegation's log is sent so often, however few files it has


def calls(method):
    return (STATE / "first.log").read_text().count(f"master answered method={method} ")


def expect_few(method, pattern):
    """`pattern` gets each of the files of a new directory."""
    for attempt in range(ATTEMPTS):
        directory = FIRST / f"{pattern.__name__}-{attempt}"
        directory.mkdir()
        files = [directory / str(n) for n in range(FILES)]
        for file in files:
            file.write_text(file.name)
        before, begin = calls(method), time.monotonic()
        for file in files:
            pattern(file)
        count = calls(method) - before
        if method == "Batch":
            count -= int((time.monotonic() - begin) / BATCH_SECONDS)
        if count < FILES // 2:
            return
    sys.exit(f"{pattern.__name__}: {count} calls of {method} for {FILES} files")


def lock(file):
    file.with_name("lock").touch(exist_ok=False)
    file.with_name("lock").unlink()


def copy(file):
    file.with_suffix(".copy").write_text(file.read_text())


def append_to_log(file):
    with file.with_name("log").open("a") as log:
        log.write(file.name)


def has_no_xattrs(file):
    assert os.listxattr(file) == [], file
    try:
        os.getxattr(file, "user.a")
        sys.exit(f"{file} has an attribute")
    except OSError as error:
        assert error.errno == errno.ENODATA, error


def read_and_list(file):
    file.read_text()  # the masters' answer replaces the client's prediction
    has_no_xattrs(file)


def copy_with_xattr(file):
    with open(file.with_suffix(".copy"), "w") as writer:
        os.setxattr(writer.fileno(), "user.a", b"value")
        os.chmod(writer.fileno(), 0o600)
        assert os.listxattr(writer.fileno()) == ["user.a"]


def commit_directory(file):
    staging = file.with_name("staging")
    staging.mkdir()
    (staging / "part").write_text(file.name)
    staging.rename(file.with_suffix(".done"))


def a_moved_directory_has_its_new_path_limit():
    """The delegation has the former path, below which the name would fit."""
    top = FIRST / "limit"
    deep = Path(*["d" * 250] * 15)
    (top / "short" / deep).mkdir(parents=True)
    bottom = os.open(top / "short" / deep, os.O_RDONLY)
    (top / "short").rename(top / ("l" * 250))
    try:
        os.mkdir("n" * 250, dir_fd=bottom)
        sys.exit("a path beyond the limit was accepted")
    except OSError as error:
        assert error.errno == errno.ENAMETOOLONG, error
    os.close(bottom)
    shutil.rmtree(top)


def late_closes_begin_a_delegation():
    for attempt in range(ATTEMPTS):
        top = FIRST / f"shards-{attempt}"
        (top / "a").mkdir(parents=True)
        files = [(top / str(n)).open("w") for n in range(FILES)]
        # A change in a moved directory ends the delegation, without a hold-off.
        (top / "a").rename(top / "b")
        (top / "b/c").mkdir()
        before = calls("WriteProgress")
        for file in files:
            file.write("text")
            file.close()
        count = calls("WriteProgress") - before
        assert all(
            (SECOND / top.name / str(n)).read_text() == "text" for n in range(FILES)
        )
        if 0 < count < FILES // 2:
            return
    sys.exit(f"{count} calls of WriteProgress for {FILES} closes")


def many_writers_do_not_poll_for_a_second_worker():
    """The list of workers is refreshed every 5 s; a writer would ask every 2 s."""
    for attempt in range(ATTEMPTS):
        top = FIRST / f"open-{attempt}"
        top.mkdir()
        files = [(top / str(n)).open("wb", buffering=0) for n in range(FILES)]
        before, lists = calls("WriteProgress"), calls("ListWorkers")
        while calls("ListWorkers") < lists + 2:
            for file in files:
                file.write(b"x")
        count = calls("WriteProgress") - before
        for file in files:
            file.close()
        if count < FILES:
            return
    sys.exit(f"{count} calls of WriteProgress for {FILES} open files")


def a_cut_of_an_existing_file_is_journaled_at_once():
    """A power failure could keep the cut and lose the delegation's log."""
    top = FIRST / "cut"
    top.mkdir()
    for n in range(FILES):
        (top / str(n)).write_text("text")
        with (top / str(n)).open("r+b", buffering=0) as file:
            file.write(b"T")
            lock(top / str(n))
            before = calls("WriteProgress")
            file.truncate(1)
            assert calls("WriteProgress") > before


def pending_changes_show_in_an_open():
    path = FIRST / "pending"
    path.mkdir()
    for n in range(FILES):
        file, moved = path / f"{n}", path / f"{n}.moved"
        with open(file, "w") as writer:
            os.fsync(writer)
            writer.write("text")
            if n % 3:
                writer.close()
                directory = os.open(path, os.O_RDONLY)
                os.fsync(directory)
                os.close(directory)
        if n % 3 == 1:
            file.chmod(0o601)
        elif n % 3 == 2:
            file = file.rename(moved)
        assert file.read_text() == "text"
        assert n % 3 != 1 or file.stat().st_mode & 0o777 == 0o601
        assert len(os.listdir(path)) == n + 1


def removal_asks_for_whole_subtrees():
    """The tree has more directories than one request gets."""
    branches = 100
    for attempt in range(ATTEMPTS):
        top = FIRST / f"tree-{attempt}"
        for n in range(branches):
            (top / f"{n}/include/module").mkdir(parents=True)
            (top / f"{n}/include/module/header").touch()
        # This ends the delegation.
        subprocess.run(["goosefs", "fs", "persist", "/"], check=True)
        assert len(list(top.rglob("header"))) == branches
        before = calls("Delegate")
        shutil.rmtree(top)
        count = calls("Delegate") - before
        if 0 < count < branches // 4:
            return
    sys.exit(f"{count} calls of Delegate for {branches} branches")


def xattrs_show_at_once():
    (FIRST / "marked").mkdir()
    (FIRST / "marked/file").write_text("text")
    for name in ("marked/file", "marked") * 5:
        for changer in (FIRST, SECOND):
            for mount in (FIRST, SECOND) * 5:
                has_no_xattrs(mount / name)
            os.setxattr(changer / name, "user.a", b"value")
            for mount in (FIRST, SECOND):
                assert os.listxattr(mount / name) == ["user.a"], (changer, mount, name)
            assert (FIRST / name).stat().st_ctime == (SECOND / name).stat().st_ctime
            os.removexattr(changer / name, "user.a")


expect_few("Rename", lock)
expect_few("Batch", copy)
expect_few("OpenWrite", append_to_log)
expect_few("GetXattr", has_no_xattrs)
expect_few("GetXattr", read_and_list)
expect_few("SetAttributes", copy_with_xattr)
expect_few("Delegate", commit_directory)
a_moved_directory_has_its_new_path_limit()
late_closes_begin_a_delegation()
many_writers_do_not_poll_for_a_second_worker()
a_cut_of_an_existing_file_is_journaled_at_once()
pending_changes_show_in_an_open()
removal_asks_for_whole_subtrees()
xattrs_show_at_once()
(FIRST / "marked").rename(FIRST / "renamed")
assert all(map(calls, ("Rename", "Batch", "GetXattr", "OpenWrite"))), (
    "the log does not show calls"
)
