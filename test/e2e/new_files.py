"""new_files.py FIRST SECOND: what two mounts say of a file that the first has just created."""

import itertools
import os
import re
import sys
import time
from pathlib import Path

FIRST, SECOND = map(Path, sys.argv[1:3])
FILES = 20
names = (f"file-{n}" for n in itertools.count())


def requests():
    figures = (FIRST / ".goosefs.stat").read_text()
    counts = re.findall(r'op_seconds_count\{op="(?:getattr|lookup)"\} (\d+)', figures)
    return sum(map(int, counts))


def create(path):
    return os.open(path, os.O_RDWR | os.O_CREAT | os.O_EXCL, 0o644)


def await_cached_creates(directory):
    """A create costs a LOOKUP of its name and one request for the directory's attributes."""
    deadline = time.monotonic() + 60
    while True:
        before = requests()
        for name in itertools.islice(names, FILES):
            os.close(create(directory / name))
        count = requests() - before
        if FILES <= count < FILES * 5 // 2:
            return
        assert time.monotonic() < deadline, f"{count} requests for {FILES} files"


def attributes(s):
    return s.st_ino, s.st_mode, s.st_size, s.st_mtime_ns, s.st_ctime_ns


def left_empty(fd, here, there):
    os.close(fd)
    assert attributes(here.stat()) == attributes(there.stat())


def written_here(fd, here, there):
    os.write(fd, b"abc")
    assert os.fstat(fd).st_size == 3
    os.close(fd)
    assert attributes(here.stat()) == attributes(there.stat())


def written_there(fd, here, there):
    os.close(fd)
    there.write_bytes(b"other")
    assert here.stat().st_size == 5
    assert here.read_bytes() == b"other"


def mode_changed_there(fd, _here, there):
    there.chmod(0o600)
    assert os.fstat(fd).st_mode & 0o777 == 0o600
    os.close(fd)


def removed_here(fd, here, _there):
    here.unlink()
    assert os.fstat(fd).st_nlink == 0
    os.close(fd)


for case in (left_empty, written_here, written_there, mode_changed_there, removed_here):
    print(case.__name__, flush=True)
    path = Path(case.__name__, "new")
    (FIRST / path.parent).mkdir()
    await_cached_creates(FIRST / path.parent)
    case(create(FIRST / path), FIRST / path, SECOND / path)
