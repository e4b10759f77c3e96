# A file is opened and read while the kernel has a write's bytes in its page, but has not sent them yet.
# shellcheck shell=bash

. script/lib/writable.sh

mkdir -p "$ORIGIN"
head -c 256K /dev/zero >"$ORIGIN/file"
head -c 64K /dev/zero >"$ORIGIN/source"
start_writable "file://$ORIGIN"

expect "the written bytes in the page cache" timeout 300 python3 - "$STATE/first" "$STATE/second" "$(client_of second)" <<'PYTHON'
import mmap, os, signal, sys, time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

first, second, client = sys.argv[1], sys.argv[2], int(sys.argv[3])
page = b"x" * mmap.PAGESIZE


def wait_for(what, holds):
    deadline = time.monotonic() + 30
    while not holds():
        assert time.monotonic() < deadline, what
        time.sleep(0.001)


def of_threads(process, name):
    return [file.read_text() for file in Path(f"/proc/{process}/task").glob(f"*/{name}")]


# The write stalls at its second page, which comes from a mount whose client is stopped.
source = mmap.mmap(os.open(f"{second}/source", os.O_RDONLY), mmap.PAGESIZE, mmap.MAP_PRIVATE)
writer = os.open(f"{first}/file", os.O_WRONLY)
with ThreadPoolExecutor() as pool:
    os.kill(client, signal.SIGSTOP)
    try:
        wait_for("a stopped client", lambda: all(") T " in stat for stat in of_threads(client, "stat")))
        write = pool.submit(os.pwritev, writer, [page, source], 0)
        wait_for("a stalled write", lambda: any("fault_in" in stack for stack in of_threads("self", "stack")))
        reader = os.open(f"{first}/file", os.O_RDONLY)
        os.pread(reader, mmap.PAGESIZE, 0)
    finally:
        os.kill(client, signal.SIGCONT)
assert write.result() == 2 * mmap.PAGESIZE
wait_for("the new bytes", lambda: os.pread(reader, mmap.PAGESIZE, 0) == page)
PYTHON
expect "an end" goosefs down --volumes
