# fsync(2) syncs a file's content through any descriptor, also after the writer has closed the file.
# shellcheck shell=bash

. script/lib/writable.sh
. test/e2e/edits.sh

mkdir "$ORIGIN"
echo "at the origin" >"$ORIGIN/clean"
start_writable --workers 2 "file://$ORIGIN"
python3 -c 'import os, sys; os.setxattr(sys.argv[1], "user.goosefs.writetype", b"MUST_CACHE")' "$STATE/first"

syncs() { worker_total 'goosefs_worker_requests_total{type="sync"}'; }
copies() { find "$STATE/node" -path '*/written/??/*' -size +40k | sort; }
has_copies() { [ "$(copies | wc -l)" = "$1" ]; }
both_workers() { [ "$(goosefs fsadmin report | sed -n 's/^ *Live Workers: //p')" = 2 ]; }

# expect_syncs WHAT COUNT COMMAND...: the workers get at least so many requests; with 0, none.
expect_syncs() {
    local before got
    before=$(syncs)
    expect "$1" "${@:3}"
    got=$(($(syncs) - before))
    expect "$2 syncs on the workers for $1, not $got" [ $(($2 == 0 ? got == 0 : got >= $2)) = 1 ]
}

wait_for 60 "two workers" both_workers
noise 1 50000 >"$STATE/model"
cp "$STATE/model" "$STATE/first/closed"
wait_for 60 "two copies" has_copies 2
before=$(copies)
expect_syncs "sync(1)" 2 sync "$STATE/first/closed"
expect_syncs "sync(1) on another node" 2 sync "$STATE/second/closed"
expect_syncs "a descriptor that has not written" 2 \
    python3 -c 'import os, sys; os.fsync(os.open(sys.argv[1], os.O_RDWR))' "$STATE/first/closed"
expect "no new version" [ "$(copies)" = "$before" ]

expect_syncs "a file that the origin has" 0 sync "$STATE/first/clean"
mv "$STATE/first/clean" "$STATE/first/renamed"
expect_syncs "a file that the origin has under its former name" 0 sync "$STATE/first/renamed"
mv "$STATE/first/renamed" "$STATE/first/clean"
expect_syncs "the file of statistics" 0 sync "$STATE/first/.goosefs.stat"

expect_syncs "a reader beside a writer" 2 python3 -c '
import os, sys
writer = os.open(sys.argv[1], os.O_WRONLY | os.O_CREAT)
reader = os.open(sys.argv[1], os.O_RDONLY)
for _ in range(100):
    os.write(writer, b"a line\n")
os.fsync(reader)
assert open(sys.argv[2], "rb").read() == b"a line\n" * 100
' "$STATE/first/log" "$STATE/second/log"

expect_syncs "a reader beside another node's writer, before and after its first byte" 4 python3 -c '
import os, sys
writer = os.open(sys.argv[1], os.O_WRONLY | os.O_CREAT)
reader = os.open(sys.argv[2], os.O_RDONLY)
os.fsync(reader)
os.write(writer, b"a line\n")
os.fsync(reader)
' "$STATE/first/new" "$STATE/second/new"

append() { echo more >>"$1"; }
expect_syncs "the copy that an edit of a small file makes" 2 append "$STATE/first/clean"

# The other worker has to sync the file, whatever becomes of the first copy.
worker=$(pgrep -f "^([^ ]*/)?goosefs-worker --properties $STATE/" | sed -n 1p)
kill -STOP "$worker"
status=0
timeout 120 sync "$STATE/first/closed" || status=$?
kill -CONT "$worker"
expect "sync(1) while a worker hangs" [ $status = 0 ]
expect "the same content" cmp "$STATE/model" "$STATE/second/closed"
expect "an end" goosefs down --volumes --discard-unsaved
