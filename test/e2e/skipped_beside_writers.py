"""A read-only mount whose kernel skips OPEN reads files that another mount has open for writing.

skipped_beside_writers.py WRITABLE READ_ONLY
"""

import mmap
import os
import sys
from pathlib import Path

from open_writer import begin_file

WRITABLE, READ_ONLY = map(Path, sys.argv[1:3])


def grows_after_a_kept_lookup():
    """After an ESTALE, the client keeps this thread's look-ups for its next first read."""
    writer = begin_file(WRITABLE / "other", b"1")
    os.stat(READ_ONLY / "other")
    os.close(writer)
    (WRITABLE / "other").write_bytes(b"22")
    os.stat(READ_ONLY / "other")

    writer = begin_file(WRITABLE / "grown", b"a" * 5000)
    with open(READ_ONLY / "grown", "rb", 0) as file:
        os.write(writer, b"b" * 3000)
        os.close(writer)
        with mmap.mmap(file.fileno(), 0, prot=mmap.PROT_READ) as mapped:
            assert mapped[:] == b"a" * 5000 + b"b" * 3000


def shrinks():
    writer = begin_file(WRITABLE / "shrunk", b"a" * 300000)
    with open(READ_ONLY / "shrunk", "rb", 0) as file:
        file.read(100)
        os.ftruncate(writer, 0)
        os.pwrite(writer, b"b" * 200000, 0)
        os.close(writer)
        while file.read(4096):
            pass
    assert (READ_ONLY / "shrunk").read_bytes() == b"b" * 200000, "old pages have stayed"


def is_edited():
    writer = begin_file(WRITABLE / "edited", b"a" * 5000)
    assert (READ_ONLY / "edited").read_bytes() == b"a" * 5000
    os.pwrite(writer, b"b" * 5000, 0)
    os.close(writer)
    os.listdir(READ_ONLY)  # brings the closed file's attributes
    assert (READ_ONLY / "edited").read_bytes() == b"b" * 5000, "old pages have stayed"


grows_after_a_kept_lookup()
shrinks()
is_edited()
