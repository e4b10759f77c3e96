"""A read-only mount's readers of files that another mount writes. The kernel shares one length and one set of pages among them.

early_readers.py WRITABLE READ_ONLY
"""

import mmap
import os
import sys
from pathlib import Path

WRITABLE, READ_ONLY = map(Path, sys.argv[1:3])
BEGIN, REST = b"a" * 5000, b"b" * 15000


def begin(name):
    writer = os.open(WRITABLE / name, os.O_WRONLY | os.O_CREAT)
    os.write(writer, BEGIN)
    os.fsync(writer)
    return writer


def follows():
    """As tail -f does."""
    writer = begin("log")
    with open(READ_ONLY / "log", "rb", 0) as early:
        assert early.read() == BEGIN
        os.write(writer, REST)
        os.fsync(writer)
        assert early.read() == REST, "the reader misses synced bytes"
    os.close(writer)


def reads_on_beside_a_later_reader():
    writer = begin("shared")
    with open(READ_ONLY / "shared", "rb", 0) as early:
        assert early.read() == BEGIN
        os.write(writer, REST)
        os.close(writer)
        with open(READ_ONLY / "shared", "rb", 0) as late:
            assert os.fstat(late.fileno()).st_size == len(BEGIN + REST)
            early.read()
            assert late.read() == BEGIN + REST, "the early reader has cut the file off"


def scans():
    """The scan has listed the file while it was written, and reaches it after a reader has mapped all of it."""
    for number in range(250):  # more than the kernel takes at once
        os.mknod(WRITABLE / str(number))
    writer = begin("z")
    with os.scandir(READ_ONLY) as entries:
        next(entries)
        os.write(writer, REST)
        os.close(writer)
        with (
            open(READ_ONLY / "z", "rb") as file,
            mmap.mmap(file.fileno(), 0, prot=mmap.PROT_READ) as mapped,
        ):
            list(entries)
            assert mapped[:] == BEGIN + REST


follows()
reads_on_beside_a_later_reader()
scans()
