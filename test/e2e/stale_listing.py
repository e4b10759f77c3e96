"""stale_listing.py DIRECTORY: entries that opendir has fetched do not undo later changes in the kernel's caches."""

import os
import stat
import sys
from pathlib import Path

ROUNDS = 50  # all but the first few run under a delegation


def renamed(top):
    """The old name would lead to the renamed file, and the next draft would overwrite it."""
    (top / "draft").write_text("first")
    with os.scandir(top) as entries:
        (top / "draft").rename(top / "final")
        list(entries)
    (top / "draft").write_text("second")
    assert (top / "final").read_text() == "first", "the renamed file was overwritten"


def changed_mode(top):
    (top / "file").touch()
    (top / "directory").mkdir()
    for path in (top / "file", top / "directory"):
        with os.scandir(top) as entries:
            path.chmod(0o700)
            list(entries)
        assert stat.S_IMODE(path.stat().st_mode) == 0o700, f"{path} has its old mode"


def removed(top):
    (top / "file").touch()
    with os.scandir(top) as entries:
        (top / "file").unlink()
        list(entries)
    assert not (top / "file").exists(), "the removed file is back"


def appended(top):
    with (top / "log").open("ab", buffering=0) as log:
        log.write(b"1")
    with (top / "log").open("ab", buffering=0) as log, os.scandir(top) as entries:
        with (top / "log").open("ab") as other:
            other.write(b"2")
        list(entries)
        log.write(b"3")
    assert (top / "log").read_bytes() == b"123", "an append went to the old end"


def read_later(top):
    """A program opens a directory to lock it, and lists it when it has the lock."""
    (top / "old").touch()
    descriptor = os.open(top, os.O_RDONLY)
    (top / "old").rename(top / "new")
    names = os.listdir(descriptor)
    os.close(descriptor)
    assert names == ["new"], f"the listing is from the time of the open: {names}"


for case in (renamed, changed_mode, removed, appended, read_later):
    for n in range(ROUNDS):
        directory = Path(sys.argv[1], f"{case.__name__}{n}")
        directory.mkdir()
        case(directory)
