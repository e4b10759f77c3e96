# A mount that is stopped while files are open commits their lengths, and deletes the unlinked ones.
# shellcheck shell=bash

. script/lib/writable.sh

# hold MOUNT NAME. One file is large, because the writer of a small one ends in a pause.
hold() {
    python3 - "$1/$2" "$STATE/$2.held" <<'PYTHON' &
import os, signal, sys
path, held = sys.argv[1:]
kept, unlinked = (os.open(path + end, os.O_CREAT | os.O_WRONLY) for end in ("", ".tmp"))
logs = [os.open(f"{path}.log{i}", os.O_CREAT | os.O_WRONLY) for i in range(50)]
os.unlink(path + ".tmp")
os.write(unlinked, b"scratch")
os.lseek(kept, 65 << 20, os.SEEK_SET)
for byte in b"unsynced":
    os.write(kept, bytes([byte]))
for fd in logs:
    os.write(fd, b"x")
open(held, "w").close()
signal.pause()
PYTHON
    holders+=($!)
    wait_for 60 "open files" test -e "$STATE/$2.held"
}

expect_committed() {
    expect "$1: the end of the file, at once" test "$(tail -c 8 "$STATE/second/$1")" = unsynced
    expect "$1: each of many files" test "$(cat "$STATE/second/$1".log* | wc -c)" = 50
    expect "$1: no unlinked file at the origin" has_no_hidden_names
}

holders=()
stop_more() { kill "${holders[@]}"; }
mkdir -p "$ORIGIN" "$STATE/alone"
start_writable "file://$ORIGIN"

hold "$STATE/first" down
hold "$STATE/up" other
expect "a stop" goosefs down
start_writable "file://$ORIGIN"
expect_committed down
expect_committed other

goosefs-fuse --properties "$STATE/mount.properties" "$STATE/alone" 2>"$STATE/alone.log" &
client=$!
wait_for 60 "a mount without a keeper" mountpoint -q "$STATE/alone"
hold "$STATE/alone" sigterm
kill -TERM "$client"
expect "a clean exit" wait "$client"
expect_committed sigterm
expect "an end" goosefs down --volumes
