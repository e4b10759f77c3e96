# A machine has no client for over a minute while programs open files there, and the masters close these meanwhile. An
# empty file is not lost by that, and everybody opens it at once when there is a client again.
# shellcheck shell=bash

mkdir "$ORIGIN" "$STATE/mnt"
expect "a data set that can be written" \
    goosefs up --writable --detach "file://$ORIGIN" "$STATE/mnt" >"$STATE/up.txt" 2>&1

# Many at the same time, so that some of them wait for an answer that the client does not live to give.
cat >"$STATE/opens.py" <<'PY'
import os, sys, time
mnt, state, name = sys.argv[1:]
back, worst, n = 0, 0, 0
while not os.path.exists(state + "/stop"):
    begin = time.time()
    open(mnt + "/" + name, "w").close()
    n += 1
    if os.path.exists(state + "/back"):
        back = back or os.stat(state + "/back").st_mtime
        worst = max(worst, time.time() - max(begin, back))
        open(state + "/" + name + ".goes", "w").close()
print("%d opens, the longest took %d ms" % (n, worst * 1000))
sys.exit(worst > 30)
PY
PIDS=()
for i in 1 2 3 4 5 6 7 8; do
    python3 "$STATE/opens.py" "$STATE/mnt" "$STATE" "x$i" >"$STATE/opens$i.txt" 2>&1 &
    PIDS+=($!)
done
all_there() { [ "$(find "$STATE/mnt" -name 'x?' | wc -l)" = 8 ]; }
wait_for 60 "files" all_there

# What write(2) has taken is there when the program goes on, too. The masters have not heard of it yet.
cat >"$STATE/writes.py" <<'PY'
import os, sys, time
mnt, state = sys.argv[1:]
empty = os.open(mnt + "/empty", os.O_CREAT | os.O_WRONLY)  # all the others may be closed just then
file = os.open(mnt + "/log", os.O_CREAT | os.O_WRONLY)
os.write(file, b"before\n")
open(state + "/wrote", "w").close()
while not os.path.exists(state + "/back"):
    time.sleep(0.1)
os.write(file, b"after\n")
os.fsync(file)
os.close(file)
os.close(empty)
assert open(mnt + "/log", "rb").read() == b"before\nafter\n", open(mnt + "/log", "rb").read()
PY
mapfile -t KEEPER < <(pgrep -f -- "fuse-keeper --properties $GOOSEFS_STATE_DIR/")
python3 "$STATE/writes.py" "$STATE/mnt" "$STATE" >"$STATE/writes.txt" 2>&1 &
WRITES=$!
wait_for 30 "the first line" [ -e "$STATE/wrote" ]
LOG=$(stat -c %i "$STATE/mnt/log")

# Nobody starts another client while the keeper stands still.
kill -STOP "${KEEPER[@]}"
pkill -KILL -f -- "goosefs-fuse --properties $GOOSEFS_STATE_DIR/"
closed() { goosefs logs 2>/dev/null | grep -q "a writer is silent, and its file is closed $1"; }
wait_for 120 "the end of a writer that is away" closed "inode=$LOG"
wait_for 120 "the end of another one" closed "inode=.*bytes=0"
: >"$STATE/back"
kill -CONT "${KEEPER[@]}"

wait "$WRITES" || fail "what was written is not there: $(cat "$STATE/writes.txt")"
all_go() { [ "$(find "$STATE" -maxdepth 1 -name 'x?.goes' | wc -l)" = 8 ]; }
wait_for 60 "all programs, which go on" all_go
: >"$STATE/stop"
for i in 1 2 3 4 5 6 7 8; do
    wait "${PIDS[i - 1]}" || fail "a program has waited, or failed: $(cat "$STATE/opens$i.txt")"
done
cat "$STATE"/opens?.txt
goosefs logs >"$STATE/logs.txt" 2>/dev/null
if grep "is lost" "$STATE/logs.txt"; then
    fail "an empty file was lost"
fi
