"""What one mount of a data set reads while another one, as on another machine, changes the files: always the old contents
or the new ones, and never an error.

    changed_under_readers.py ROUNDS FIRST SECOND
"""
import mmap
import os
import sys
import time

ROUNDS, FIRST, SECOND = int(sys.argv[1]), sys.argv[2], sys.argv[3]
LARGE = 3 << 20


def read(path):
    with open(os.path.join(SECOND, path), "rb") as file:
        return file.read()


def shorter(path, length):
    """The writer neither closes the file nor syncs it."""
    with open(os.path.join(FIRST, path), "wb") as file:
        file.write(b"a" * length)
    fd = os.open(os.path.join(FIRST, path), os.O_RDWR)
    for now in length // 2, 10, 0:
        os.ftruncate(fd, now)
        found = read(path)
        assert found in (b"a" * length, b"a" * now), f"{len(found)} bytes instead of {now}"
    os.write(fd, b"b" * 10)
    assert read(path) in (b"", b"b" * 10)
    os.close(fd)
    assert read(path) == b"b" * 10


def replaced(path, times):
    """The writer renames new files to the name, as programs do that publish something."""
    new = os.path.join(FIRST, path + ".new")

    def publish(number):
        with open(new, "wb") as file:
            file.write(b"%d" % (number % 10) * 1000)
        os.rename(new, os.path.join(FIRST, path))

    publish(0)
    writer = os.fork()
    if writer == 0:
        code = 1
        try:
            for number in range(times):
                publish(number)
            code = 0
        finally:
            os._exit(code)
    count = 0
    while os.waitpid(writer, os.WNOHANG) == (0, 0):
        found = read(path)
        assert len(found) == 1000 and found == found[:1] * 1000, f"{len(found)} bytes: {found[:20]}"
        count += 1
    print(f"{count} reads of a file that was replaced {times} times")


def grown_during_scan(directory, times):
    """The scan has listed the file with its former length, and reaches it after another process has mapped the rest."""
    first, second = os.path.join(FIRST, directory), os.path.join(SECOND, directory)
    os.mkdir(first)
    for number in range(250):  # more than the kernel takes at once
        os.mknod(f"{first}/{number}")
    for _ in range(times):
        with open(f"{first}/z", "wb") as file:
            file.write(b"a" * 4096)
        with os.scandir(second) as entries:
            next(entries).stat()
            with open(f"{first}/z", "ab") as file:
                file.write(b"b" * 8192)
            with open(f"{second}/z", "r+b") as file, mmap.mmap(file.fileno(), 0) as mapped:
                mapped[9000:9004] = b"mine"
                for entry in entries:
                    if entry.name != "z":
                        entry.stat()  # so the kernel goes on asking for attributes
                mapped.flush()
        with open(f"{first}/z", "rb") as file:
            assert file.read()[9000:9004] == b"mine", "a store into the mapping is lost"


def grown_and_removed(path):
    """The reader has opened the file before it grew, and keeps the length that it has seen last."""
    with open(os.path.join(FIRST, path), "wb") as file:
        file.write(b"a" * 4096)
    with open(os.path.join(SECOND, path), "rb") as reader:
        with open(os.path.join(FIRST, path), "r+b") as file:
            os.pwrite(file.fileno(), b"b" * 8192, 4096)
        assert os.fstat(reader.fileno()).st_size == 12288
        os.remove(os.path.join(FIRST, path))
        assert os.fstat(reader.fileno()).st_size == 12288, "the removed file has its first length again"


began = time.monotonic()
for round in range(ROUNDS):
    shorter(f"shorter-{round}", (LARGE, 1000)[round % 2])
replaced("replaced", 30 * ROUNDS)
grown_during_scan("scanned", ROUNDS)
grown_and_removed("removed")
print(f"{ROUNDS} files that became shorter under their readers, in {time.monotonic() - began:.1f} s")
