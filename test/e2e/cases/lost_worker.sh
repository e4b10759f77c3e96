# A writer goes on while its workers are killed, stopped, and lose their disks: without an error, and never for long.
# What fsync has acknowledged is on as many workers as live.
# shellcheck shell=bash

mkdir "$ORIGIN" "$STATE/mnt"
expect "a data set that can be written" \
    goosefs up --writable --workers 3 --detach "file://$ORIGIN" "$STATE/mnt" >"$STATE/up.txt" 2>&1

workers() { pgrep -f -- "goosefs-worker --properties $GOOSEFS_STATE_DIR/" | sort -n; }
three_workers() { [ "$(workers | wc -l)" = 3 ]; }
# files KIB: the workers' copies of the written file that are larger. Other files come and go during the search.
files() { find "$GOOSEFS_STATE_DIR" -ignore_readdir_race -path '*/written/??/*' -size "+$1k" | sort; }
copies() { files "$1" | wc -l; }
# wrote MIB: the writer has come so far.
wrote() { [ "$(stat -c %s "$STATE/progress" 2>/dev/null || echo 0)" -ge "$1" ]; }

# One line for each MiB that fsync has acknowledged, so others wait for events. It ends when `stop` is there.
cat >"$STATE/writer.py" <<'PY'
import os, sys, time
mnt, state = sys.argv[1:]
record = lambda i: (b"%015d\n" % i) * 65536
file = os.open(mnt + "/checkpoint", os.O_CREAT | os.O_RDWR)
progress = open(state + "/progress", "w")
worst, n = 0, 0
while not os.path.exists(state + "/stop"):
    begin = time.monotonic()
    assert os.write(file, record(n)) == 1 << 20
    worst = max(worst, time.monotonic() - begin)
    os.fsync(file)
    n += 1
    progress.write("."), progress.flush()
for i in range(n):
    assert os.pread(file, 1 << 20, i << 20) == record(i), i
os.close(file)
print("%d MiB, longest write %d ms" % (n, worst * 1000))
PY
python3 "$STATE/writer.py" "$STATE/mnt" "$STATE" >"$STATE/writer.txt" 2>&1 &
WRITER=$!
# go_on MIB: so much more is written and acknowledged.
go_on() {
    local at
    at=$(stat -c %s "$STATE/progress")
    wait_for 60 "the writer, which does not go on: $(cat "$STATE/writer.txt")" wrote $((at + $1))
}

wait_for 60 "the first 8 MiB" wrote 8
expect "two workers with the file" [ "$(copies 4000)" -ge 2 ]

copy() { files 4000 | sed -n "${1}p"; }
holder() { # holder FILE: the process of its worker
    local path=${1%%/goosefsworker/*}
    pgrep -f -- "goosefs-worker --properties $GOOSEFS_STATE_DIR/.*/${path##*/}\."
}

kill -KILL "$(holder "$(copy 1)")"
go_on 8
wait_for 60 "the killed worker, started again" three_workers

STOPPED=$(holder "$(copy 2)")
kill -STOP "$STOPPED"
go_on 8
kill -CONT "$STOPPED"
go_on 4

# The disk of one is empty when it comes back.
DISK=$(copy 1)
LOST=$(holder "$DISK")
rm -f "$DISK"
kill -KILL "$LOST"
AT_LOSS=$(stat -c %s "$STATE/progress")
go_on 8

# On a busy machine a worker can miss the client's ping. fsync then goes on without it, with a warning, until it answers.
two_copies() { [ "$(copies $(((AT_LOSS + 4) * 1024)))" -ge 2 ]; }
has_warned() { grep -qs "written to fewer workers than configured" "$GOOSEFS_STATE_DIR"/mnt/log/*; }
two_copies || expect "a warning of fsync with one copy" has_warned
wait_for 60 "two workers with the file at the end" two_copies

: >"$STATE/stop"
wait "$WRITER" || fail "the writer has failed: $(cat "$STATE/writer.txt")"
cat "$STATE/writer.txt"

# Whoever came back with an older copy serves nothing of it, and the origin gets the file as it was written.
same() { cmp -s "$STATE/mnt/checkpoint" "$ORIGIN/checkpoint"; }
wait_for 120 "the same bytes at the origin" same
