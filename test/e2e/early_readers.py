"""A read-only mount's readers of files that another mount writes. The kernel shares one length and one set of pages among them.

early_readers.py WRITABLE READ_ONLY PID_OF_ITS_CLIENT
"""

import mmap
import os
import signal
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from open_writer import begin_file

WRITABLE, READ_ONLY = map(Path, sys.argv[1:3])
CLIENT = int(sys.argv[3])
BEGIN, REST = b"a" * 5000, b"b" * 15000


def follows():
    """As tail -f does."""
    writer = begin_file(WRITABLE / "log", BEGIN)
    with open(READ_ONLY / "log", "rb", 0) as early:
        assert early.read() == BEGIN
        os.write(writer, REST)
        os.fsync(writer)
        assert early.read() == REST, "the reader misses synced bytes"
    os.close(writer)


def reads_on_beside_a_later_reader():
    writer = begin_file(WRITABLE / "shared", BEGIN)
    with open(READ_ONLY / "shared", "rb", 0) as early:
        assert early.read() == BEGIN
        os.write(writer, REST)
        os.close(writer)
        with open(READ_ONLY / "shared", "rb", 0) as late:
            assert os.fstat(late.fileno()).st_size == len(BEGIN + REST)
            early.read()
            assert late.read() == BEGIN + REST, "the early reader has cut the file off"


def holds_an_empty_file():
    writer = os.open(WRITABLE / "empty", os.O_WRONLY | os.O_CREAT)
    with open(READ_ONLY / "empty", "rb", 0):
        os.write(writer, BEGIN)
        os.close(writer)
        assert (READ_ONLY / "empty").read_bytes() == BEGIN


def reads_beside_stat():
    writer = begin_file(WRITABLE / "growing", BEGIN)

    def grow():
        for _ in range(1000):
            os.write(writer, b"c" * 100)
            os.fsync(writer)

    def watch():
        while not growing.done():
            os.stat(READ_ONLY / "growing")

    with ThreadPoolExecutor(2) as pool:
        growing = pool.submit(grow)
        watching = pool.submit(watch)
        while not growing.done():
            found = (READ_ONLY / "growing").read_bytes()
            assert 0 not in found, "zeros in place of an append"
    growing.result()
    watching.result()
    os.close(writer)


def polls_and_loads():
    """The kernel repeats the second stat, because the first one's version is gone."""
    writer = begin_file(WRITABLE / "polled", BEGIN)
    os.stat(READ_ONLY / "polled")
    os.close(writer)
    (WRITABLE / "polled").write_bytes(b"second")
    os.stat(READ_ONLY / "polled")
    (WRITABLE / "next").write_bytes(b"third")
    os.rename(WRITABLE / "next", WRITABLE / "polled")
    assert (READ_ONLY / "polled").read_bytes() == b"third"


def survives_the_client():
    writer = begin_file(WRITABLE / "inherited", BEGIN)
    (WRITABLE / "former").write_bytes(REST)
    with (
        open(READ_ONLY / "inherited", "rb", 0) as early,
        open(READ_ONLY / "former", "rb", 0) as former,
    ):
        os.write(writer, REST)
        os.close(writer)
        os.remove(WRITABLE / "former")
        os.kill(CLIENT, signal.SIGKILL)
        assert early.read() == BEGIN + REST
        assert os.fstat(former.fileno()).st_size == len(REST)


def scans():
    """The scan has listed the file while it was written, and reaches it after a reader has mapped all of it."""
    for number in range(250):  # more than the kernel takes at once
        os.mknod(WRITABLE / str(number))
    writer = begin_file(WRITABLE / "z", BEGIN)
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
holds_an_empty_file()
reads_beside_stat()
polls_and_loads()
scans()
survives_the_client()
