# With the write type CACHE_THROUGH close(2) returns when the origin has the file, and not before: while the origin is
# away, the client is killed and workers are started anew.
# shellcheck shell=bash

export GOOSEFS_CONF_DIR="$STATE/node/mnt/goosefs/default/mnt/conf"
mkdir "$ORIGIN" "$STATE/mnt"
expect "a data set that can be written" \
    goosefs up --writable --detach "file://$ORIGIN" "$STATE/mnt" >"$STATE/up.txt" 2>&1
expect "a write type" python3 -c 'import os, sys; os.setxattr(sys.argv[1], "user.goosefs.writetype", b"CACHE_THROUGH")' "$STATE/mnt"

# What the origin has at the moment when close(2) returns.
cat >"$STATE/close.py" <<'PY'
import os, sys
mnt, origin, name = sys.argv[1:]
file = os.open(mnt + "/" + name, os.O_CREAT | os.O_WRONLY)
os.write(file, b"written\n")
os.close(file)
assert open(origin + "/" + name, "rb").read() == b"written\n"
PY
closes() { python3 "$STATE/close.py" "$STATE/mnt" "$ORIGIN" "$1"; }
clients() { pgrep -f -- "goosefs-fuse --properties $GOOSEFS_STATE_DIR/"; }
replaced() { [ -n "$(clients)" ] && [ "$(clients)" != "$1" ] && stat "$STATE/mnt" >/dev/null; }
fails_with() { goosefs fs stat "/$1" >"$STATE/stat.txt" 2>&1 && grep -q "^The origin does not have it yet: .*$2" "$STATE/stat.txt"; }

expect "a file that the origin has" closes first

# Above 64 MiB, a file's writer does not end in a pause.
expect "an upload with each close of a large file that has two handles" python3 - "$STATE/mnt/large" "$ORIGIN/large" <<'PY'
import os, sys
path, at_origin = sys.argv[1:]
OFFSET = 65 << 20
handles = {text: os.open(path, os.O_CREAT | os.O_WRONLY) for text in (b"first", b"second")}
for text, handle in handles.items():
    os.pwrite(handle, text, OFFSET)
    os.close(handle)
    with open(at_origin, "rb") as file:
        assert os.pread(file.fileno(), 100, OFFSET) == text, text
PY

# The origin is away, and the client is killed while close(2) waits.
mv "$ORIGIN" "$ORIGIN.away"
closes second 2>"$STATE/second.txt" &
CLOSES=$!
wait_for 60 "an upload that fails" fails_with second "the directory of the mount is missing"
FORMER=$(clients)
kill -KILL "$FORMER"
wait_for 60 "another client" replaced "$FORMER"

# The only worker that has the file is away, too, for longer than the masters believe that it is there.
WORKER=$(pgrep -f -- "goosefs-worker --properties $GOOSEFS_STATE_DIR/")
kill -STOP "$WORKER"
wait_for 60 "no worker that has the file" fails_with second "no worker that has the file is there"
kill -0 "$CLOSES" || fail "close(2) did not wait: $(cat "$STATE/second.txt")"
kill -CONT "$WORKER"
mv "$ORIGIN.away" "$ORIGIN"
wait "$CLOSES" || fail "close(2) did not wait: $(cat "$STATE/second.txt")"
