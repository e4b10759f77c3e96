# The masters' disk is full for longer than a writer or a lock holder may be silent. Both go on when there is room again.
# shellcheck shell=bash

. script/lib/writable.sh

disk=$STATE/node/up/pods
mkdir -p "$ORIGIN" "$disk"
mount -t tmpfs -o size=512M tmpfs "$disk"

stop_more() {
    umount -l "$disk" 2>/dev/null || true
}

# Uses up the room that the masters hold in reserve.
change_until_refused() {
    timeout 300 python3 - "$STATE/second/ballast" <<'PYTHON'
import errno, itertools, os, sys

try:
    for number in itertools.count():
        os.makedirs(f"{sys.argv[1]}/{number // 60}", exist_ok=True)
        os.setxattr(f"{sys.argv[1]}/{number // 60}", f"user.{number}", os.urandom(4000))
except OSError as error:
    sys.exit(0 if error.errno == errno.ENOSPC else error)
PYTHON
}

has_lines() { # has_lines COUNT
    [ -e "$STATE/failed" ] || [ "$(wc -l <"$STATE/expected")" -ge "$1" ]
}

# Appends ten lines a second to two files, until $STATE/stop exists. The locked one has had a write in place, so its writer stays. The
# log's writer ends at intervals, and the next one needs the masters.
append() {
    python3 - "$STATE" <<'PYTHON' || : >"$STATE/failed"
import contextlib, fcntl, itertools, os, sys, time

state = sys.argv[1]
locked, log, expected = (open(f"{state}/{name}", "wb", 0) for name in ("first/locked", "first/log", "expected"))
fcntl.flock(locked, fcntl.LOCK_EX)
os.pwrite(locked.fileno(), b"x", 0)
os.fsync(locked.fileno())
unwritten = b""
for number in itertools.takewhile(lambda _: not os.path.exists(f"{state}/stop"), itertools.count()):
    line = b"%d\n" % number
    locked.write(line)
    expected.write(line)
    unwritten += line
    with contextlib.suppress(OSError):
        unwritten = unwritten[log.write(unwritten):]
    time.sleep(0.1)
for file in locked, log:
    os.fsync(file.fileno())
    file.close()
PYTHON
}

start_writable "file://$ORIGIN"
: >"$STATE/expected"
append &
writer=$!
wait_for 60 "the first lines" has_lines 20

# Write-back has something to record, too.
echo waits >"$STATE/second/closed"
expect "a synced file" sync "$STATE/second/closed"
exec 8>"$STATE/second/stays"
expect "a synced open file" sync "$STATE/second/stays"
refuse dd if=/dev/zero of="$disk/other" bs=4k
expect "refused changes" change_until_refused
refuse rm "$STATE/second/stays"
[ "$(stat -L --cached=never -c %h /proc/self/fd/8)" = 1 ] || fail "a refused removal has taken the name of an open file"
wait_for 180 "70 s of lines" has_lines $(($(wc -l <"$STATE/expected") + 700))

rm "$disk/other"
wait_for 60 "a change" goosefs fs mkdir /room
exec 8>&-
refuse flock --verbose --nonblock "$STATE/second/locked" true
wait_for 60 "more lines" has_lines $(($(wc -l <"$STATE/expected") + 30))
: >"$STATE/stop"
wait "$writer"
[ ! -e "$STATE/failed" ] || fail "the writer has got an error"
! grep "a writer is silent" "$STATE"/node/up/log/up-master-*.log || fail "the leader has tried to close an open file"
expect "an origin that has all" goosefs fs persist --timeout 2m /
expect "all lines there" cmp "$STATE/expected" "$ORIGIN/locked"
expect "all lines of the log there" cmp "$STATE/expected" "$ORIGIN/log"
expect_text "$ORIGIN/closed" waits
expect "an end" goosefs down
stop_more
