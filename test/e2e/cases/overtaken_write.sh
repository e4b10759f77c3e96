# After a client restart, the first open drops the kernel's pages while a write is in flight. No read brings the old bytes back.
# shellcheck shell=bash

. script/lib/writable.sh

mkdir -p "$ORIGIN"
start_writable "file://$ORIGIN"
python3 - "$STATE/first/record" "$STATE/stop" <<'PYTHON' &
import os, sys

path, stop = sys.argv[1:]
fd = os.open(path, os.O_RDWR | os.O_CREAT)
os.pwrite(fd, b" " * 5000, 0)
reader = os.fork()
while reader == 0:
    with open(path, "rb", 0) as file:
        file.read(5000)
    if os.path.exists(stop):
        os._exit(0)
stale = number = 0
while not os.path.exists(stop):
    number += 1
    os.pwrite(fd, b"%5000d" % number, 0)
    stale += os.pread(fd, 5000, 0) != b"%5000d" % number
assert os.waitpid(reader, 0)[1] == 0
assert stale == 0, f"{stale} of {number} writes were not read back"
PYTHON
writer=$!

# Each client has served writes before it is killed.
has_written() {
    grep -qE '^goosefs_fuse_op_seconds_count\{op="write"\} [0-9]{2,}' "$STATE/first/.goosefs.stat"
}

for _ in $(seq "${GFS_KILLS:-10}"); do
    wait_for 120 "a client that writes" has_written
    kill -KILL "$(pgrep -f "^([^ ]*/)?goosefs-fuse --properties $STATE/mount.properties $STATE/first")"
done
touch "$STATE/stop"
expect "every write read back" wait $writer
expect "an end" goosefs down --volumes
