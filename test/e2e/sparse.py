"""sparse.py FIRST SECOND READ-ONLY: SEEK_DATA, SEEK_HOLE and st_blocks on three mounts of one dataset."""

import errno
import mmap
import os
import random
import subprocess
import sys

from client_kill import kill_client

first, second, read_only = sys.argv[1:]
BLOCK, MIB = 4096, 1 << 20
# Older kernels show no holes while the node has the file open with O_RDWR.
WAITS_FOR_PAGES = tuple(map(int, os.uname().release.split(".")[:2])) >= (6, 16)


def seek(fd, offset, whence):
    try:
        return os.lseek(fd, offset, whence)
    except OSError as error:
        assert error.errno == errno.ENXIO, error
        return None


def data_of(fd):
    ranges, end = [], 0
    while (start := seek(fd, end, os.SEEK_DATA)) is not None:
        end = seek(fd, start, os.SEEK_HOLE)
        ranges.append((start, end))
    return ranges


def check_fd(fd, want, what):
    assert data_of(fd) == want, (what, data_of(fd)[:9], want[:9])
    blocks = max(1, -(-sum(end - start for start, end in want) // 512))
    assert os.fstat(fd).st_blocks == blocks, (what, os.fstat(fd).st_blocks, blocks)


def check(mount, name, want):
    with open(f"{mount}/{name}", "rb") as f:
        check_fd(f.fileno(), want, f.name)


def check_covers(fd, offset, what):
    assert seek(fd, offset, os.SEEK_DATA) == offset < seek(fd, offset, os.SEEK_HOLE), (
        what
    )


def blocks_at(*offsets):
    return [(at, at + BLOCK) for at in sorted(offsets)]


def create(name, size, offsets, flags=os.O_WRONLY):
    fd = os.open(f"{first}/{name}", os.O_CREAT | os.O_EXCL | flags, 0o644)
    for at in offsets:
        os.pwrite(fd, b"data", at + 7)
    os.ftruncate(fd, size)
    return fd


def layouts():
    """The writer, other nodes, and all of them after write-back and after a restart."""
    files = {
        "empty": (8 * MIB + 1, []),
        "head": (8 * MIB, [0]),
        "tail": (MIB + BLOCK, [MIB]),
        "middle": (8 * MIB, [MIB, 5 * MIB]),
        "many": (16 * MIB, range(0, 16 * MIB, 16 * BLOCK)),
    }
    for name, (size, offsets) in files.items():
        fd = create(name, size, offsets)
        check_fd(fd, blocks_at(*offsets), name)
        for whence in os.SEEK_DATA, os.SEEK_HOLE:
            assert seek(fd, size, whence) is None and seek(fd, -1, whence) is None
        os.close(fd)
        check(second, name, blocks_at(*offsets))
    subprocess.run(
        ["goosefs", "fs", "persist", "/"], check=True, stdout=subprocess.DEVNULL
    )
    assert kill_client(first)
    for name, (_, offsets) in files.items():
        for mount in first, second, read_only:
            check(mount, name, blocks_at(*offsets))


def edits():
    """Another node fills a hole, cuts the file and extends it."""
    os.close(create("edited", 8 * MIB, [0, 6 * MIB]))
    fd = os.open(f"{second}/edited", os.O_WRONLY)
    os.pwrite(fd, b"more", 2 * MIB)
    os.ftruncate(fd, 4 * MIB)
    os.ftruncate(fd, 9 * MIB)
    os.close(fd)
    check(first, "edited", blocks_at(0, 2 * MIB))
    with open(f"{first}/edited", "wb") as f:
        f.write(bytes(2 * MIB))
    check(second, "edited", [(0, 2 * MIB)])


def writes_after_a_close():
    """close(2) shows the holes to others, also while another descriptor stays. The next write takes them back."""
    fd = create("shared", 8 * MIB, [0])
    os.close(os.dup(fd))
    with open(f"{second}/shared", "rb") as reader:
        check_fd(reader.fileno(), blocks_at(0), "after a close")
        os.pwrite(fd, b"new", 3 * MIB)
        check_covers(reader.fileno(), 3 * MIB, "bytes that were not reported")
    os.close(fd)
    check(second, "shared", blocks_at(0, 3 * MIB))


def buffered_writes():
    fd = create("buffered", 8 * MIB, [])
    for at in range(MIB, MIB + 3 * BLOCK, 64):
        os.pwrite(fd, b"x" * 64, at)
    check_fd(fd, [(MIB, MIB + 3 * BLOCK)], "buffered")
    os.close(fd)


def mapped_pages():
    fd = create("mapped", 8 * MIB, [], os.O_RDWR)
    with mmap.mmap(fd, 0) as pages, open(f"{first}/mapped", "rb") as reader:
        os.close(fd)
        for at in 5 * MIB, 2 * MIB, 0, 8 * MIB - 1:
            pages[at] = 1
            assert os.fstat(reader.fileno()).st_blocks > 0
            assert any(start <= at < end for start, end in data_of(reader.fileno())), at
        assert not WAITS_FOR_PAGES or len(data_of(reader.fileno())) == 4, data_of(
            reader.fileno()
        )


def killed_writer():
    fd = create("killed", 8 * MIB, [0])
    os.close(os.dup(fd))
    assert kill_client(first)
    check_fd(fd, blocks_at(0), "holes that the masters knew")
    os.pwrite(fd, b"new", 3 * MIB)
    assert kill_client(first)
    check_covers(fd, 3 * MIB, "bytes of a killed client")
    os.close(fd)
    with open(f"{second}/killed", "rb") as reader:
        check_covers(reader.fileno(), 3 * MIB, "bytes of a killed client, elsewhere")


def random_changes():
    """Copying only the data gives the file, whichever node has changed it."""
    rng, model = random.Random(1), bytearray()
    os.close(create("random", 0, []))
    for step in range(10):
        fd = os.open(f"{rng.choice([first, second])}/random", os.O_RDWR)
        for _ in range(4):
            at, data = (
                rng.randrange(3 * MIB),
                rng.randbytes(rng.randrange(1, 3 * BLOCK)),
            )
            model.extend(bytes(max(0, at - len(model))))
            if rng.random() < 0.2:
                os.ftruncate(fd, at)
                del model[at:]
            else:
                os.pwrite(fd, data, at)
                model[at : at + len(data)] = data
        os.close(fd)
        with open(f"{rng.choice([first, second])}/random", "rb") as f:
            copy = bytearray(os.fstat(f.fileno()).st_size)
            for start, end in data_of(f.fileno()):
                copy[start:end] = os.pread(f.fileno(), end - start, start)
        assert copy == model, step
    assert os.stat(f"{second}/random").st_blocks * 512 < len(model) / 2


for case in (
    layouts,
    edits,
    writes_after_a_close,
    buffered_writes,
    mapped_pages,
    killed_writer,
    random_changes,
):
    print(case.__name__, flush=True)
    case()
