# A reader that keeps a file open follows what another node appends, and never gets a part of a file that was rewritten.
# shellcheck shell=bash

. script/lib/writable.sh

mkdir -p "$ORIGIN"
seq 100000 >"$ORIGIN/long.log"
start_writable "file://$ORIGIN"

expect "readers that stay open" timeout 300 python3 - "$STATE/first" "$STATE/second" <<'PYTHON'
import os, sys

def put(name, data, mode):
    with open(f"{sys.argv[1]}/{name}", mode) as file:
        file.write(data)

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
