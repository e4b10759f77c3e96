# Refused writes with O_DIRECT or through a mapping cut nothing off, end in time, and are reported.
# shellcheck shell=bash

. script/lib/writable.sh

mkdir -p "$ORIGIN"
start_writable --property goosefs.user.rpc.retry.max.duration=2s "file://$ORIGIN"

expect "another node's bytes to outlast a refused direct write" python3 - "$STATE"/{first,second}/shard <<'PYTHON'
import mmap, os, pathlib, sys

first, second = sys.argv[1:]
block = mmap.mmap(-1, 4096)


def refused(fd):
    try:
        os.pwrite(fd, block, (1 << 63) - 8192)
    except OSError:
        return True
    return False


pathlib.Path(first).write_bytes(b"x" * 4096)
direct = os.open(second, os.O_WRONLY | os.O_DIRECT)
pathlib.Path(first).write_bytes(b"y" * (2 << 20))
for _ in ("as the first write", "as a later one"):
    assert refused(direct)
    assert pathlib.Path(first).read_bytes() == b"y" * (2 << 20), os.stat(first).st_size
os.ftruncate(direct, 8192)
os.close(direct)
assert os.stat(first).st_size == 8192
PYTHON

# The kernel ends a large file's writer after close(2) has returned.
closed_file() {
    head -c "$2" /dev/zero >"$STATE/first/$1"
    goosefs fs persist --timeout 2m "/$1"
}

# A file of this size keeps its writer during a pause.
expect "a large file" closed_file mapped 80M
expect "refused pages to share a timeout" timeout -s KILL 120 python3 - "$STATE"/{first,second}/mapped <<'PYTHON'
import mmap, os, sys

first, second = sys.argv[1:]
fd = os.open(second, os.O_RDWR)
pages = mmap.mmap(fd, 0)
holder = os.open(first, os.O_WRONLY)
os.pwrite(holder, b"held", 0)
pages[4096 : 4096 + 100 * 8192 : 8192] = b"x" * 100


def fails(call):
    try:
        call()
    except OSError:
        return True
    return False


assert fails(pages.flush)
os.close(holder)
assert fails(lambda: os.fsync(fd)), "the kernel has reported the loss only once"
PYTHON
expect "the loss in the log" grep -q "stores to a mapped file are lost" "$STATE/second.log"

expect "a file to copy" closed_file copied 2M
expect "sendfile to copy what close has published" python3 - "$STATE"/{first,second}/copied "$STATE/copy" <<'PYTHON'
import os, pathlib, shutil, sys

first, second, copy = sys.argv[1:]
size = 2 << 20
reader = os.open(second, os.O_RDONLY)
os.pread(reader, size, 0)
fd = os.open(first, os.O_WRONLY | os.O_TRUNC)
inherited = os.dup(fd)
os.pwrite(fd, b"n" * size, 0)
os.close(fd)
shutil.copyfile(second, copy)
assert pathlib.Path(copy).read_bytes() == b"n" * size
assert os.pread(reader, size, 0) == b"n" * size, "an earlier reader goes on in the new content"
PYTHON
expect "an end" goosefs down --volumes
