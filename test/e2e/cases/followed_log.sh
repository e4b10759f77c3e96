# A reader that keeps a file open follows what another node appends, but not a rewrite.
# shellcheck shell=bash

. script/lib/writable.sh

mkdir -p "$ORIGIN"
seq 100000 >"$ORIGIN/long.log"
start_writable "file://$ORIGIN"

expect "readers that stay open" timeout 300 python3 - "$STATE/first" "$STATE/second" <<'PYTHON'
import errno, itertools, os, sys, time

def put(name, data, mode):
    with open(f"{sys.argv[1]}/{name}", mode) as file:
        file.write(data)

def eventually(holds):
    deadline = time.monotonic() + 60
    while not holds():
        assert time.monotonic() < deadline
        time.sleep(0.01)

def rest(fd):
    return b"".join(iter(lambda: os.read(fd, 1 << 16), b""))

# Neither fstat nor another open tells the kernel of the change.
put("polled", b"0\n", "wb")
fd = os.open(f"{sys.argv[2]}/polled", os.O_RDONLY)
assert rest(fd) == b"0\n"
for number in range(1, 20):
    put("polled", b"%d\n" % number, "ab")
    assert rest(fd) == b"%d\n" % number, number
put("polled", b"x" * 1000, "wb")
assert rest(fd) == b"", "the end of another content"

# From the origin, and appended to between any two reads.
fd = os.open(f"{sys.argv[2]}/long.log", os.O_RDONLY)
os.posix_fadvise(fd, 0, 0, os.POSIX_FADV_RANDOM)
got, want = b"", b"".join(b"%d\n" % number for number in range(1, 100001))
for number in range(8):
    got += os.read(fd, 1 << 16)
    put("long.log", b"more\n", "ab")
    want += b"more\n"
assert got + rest(fd) == want

# Opened while the writer has it, so without the page cache.
with open(f"{sys.argv[1]}/direct", "wb", 0) as file:
    file.write(b"first\n")
    os.fsync(file.fileno())
    fd = os.open(f"{sys.argv[2]}/direct", os.O_RDONLY)
    file.write(b"second\n")
assert rest(fd) == b"first\nsecond\n"
put("direct", b"third\n", "ab")
assert rest(fd) == b"third\n"

# Behind another node's append, the kernel's last page has zeros.
put("extended", b"first", "wb")
fd = os.open(f"{sys.argv[2]}/extended", os.O_RDWR)
assert os.pread(fd, 100, 0) == b"first"
put("extended", b" second", "ab")
os.pwrite(fd, b" third", 12)
eventually(lambda: os.pread(fd, 100, 0) == b"first second third")
os.close(fd)
put("allocated", b"first", "wb")
fd = os.open(f"{sys.argv[2]}/allocated", os.O_RDWR)
assert os.pread(fd, 100, 0) == b"first"
put("allocated", b" second", "ab")
os.posix_fallocate(fd, 0, 14)
assert os.pread(fd, 100, 0) == b"first second\0\0"
os.close(fd)

# The same after changes that leave the kernel with an earlier length.
for steps in itertools.product(("append", "start", "middle", "read"), repeat=3):
    name, want = "-".join(steps), bytearray(b"first")
    put(name, want, "wb")
    fd = os.open(f"{sys.argv[2]}/{name}", os.O_RDWR)
    for step in ("read", *steps, "append", "end", "read"):
        if step == "append":
            os.close(os.dup(fd))  # ends this node's writer
            put(name, b"a" * 10000, "ab")
            want += b"a" * 10000
        elif step == "read":
            eventually(lambda: os.pread(fd, 50000, 0) == want)
        else:
            offset = {"start": 0, "middle": len(want) // 2, "end": len(want)}[step]
            os.pwrite(fd, b"w", offset)
            want[offset : offset + 1] = b"w"
    os.close(fd)

# Cut by a writer that has not told the masters yet.
put("cut", b"x" * 8_000_000, "wb")
fd = os.open(f"{sys.argv[2]}/cut", os.O_RDONLY)
got = os.read(fd, 4096)
with open(f"{sys.argv[1]}/cut", "r+b", 0) as file:
    file.truncate(6_000_000)
    try:
        while more := os.read(fd, 1 << 16):
            got += more
    except OSError as error:
        assert error.errno == errno.ESTALE, error
assert b"\0" not in got, "zeros that the file never had"
PYTHON

echo "line 0" >"$STATE/first/job.log"
sleep infinity &
alive=$!
tail --pid=$alive -n +1 -s 0.005 -f "$STATE/second/job.log" >"$STATE/seen" &
tail=$!
for line in $(seq 200); do
    echo "line $line" >>"$STATE/first/job.log"
done
wait_for 120 "every line in tail -f" cmp -s "$STATE/seen" "$STATE/first/job.log"
kill $alive
wait $alive || true
expect "tail -f without an error" wait $tail
expect "an end" goosefs down --volumes
