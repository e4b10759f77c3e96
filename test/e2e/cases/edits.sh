# An append, a write in place and a truncate send the workers their own bytes and no others: while the file is dirty, after
# the origin has it, from another machine, and after kills of clients and workers.
# shellcheck shell=bash

. script/lib/writable.sh
. test/e2e/edits.sh

mkdir "$ORIGIN"
start_writable --workers 3 "file://$ORIGIN"
noise 3 $((24 << 20)) >"$STATE/model"
python3 -c 'import os, sys; os.setxattr(sys.argv[1], "user.goosefs.writetype", b"MUST_CACHE")' "$STATE/first"
expect "a large file" dd if="$STATE/model" of="$STATE/first/file" bs=1M conv=fsync status=none

edit() { # edit FILE
    echo "a line" >>"$1" &&
        printf 'in place' | dd of="$1" bs=1 seek=$((ROUND * 100000)) conv=notrunc status=none &&
        truncate -s -3 "$1"
}

# round WHAT MOUNT OTHER-MOUNT
ROUND=0
round() {
    local before sent
    ROUND=$((ROUND + 1))
    before=$(worker_total goosefs_worker_written_bytes_total)
    edit "$STATE/model"
    expect "edits $1" edit "$STATE/$2/file"
    expect "the edits $1 on another machine" cmp "$STATE/model" "$STATE/$3/file"
    sent=$(($(worker_total goosefs_worker_written_bytes_total) - before))
    say "$1: the workers got $sent bytes"
    expect "at most a few pages $1" [ "$sent" -le 65536 ]
    expect "at least the edits $1" [ "$sent" -ge 30 ]
}

# Both holders have stored the version id of the closed file: the flag SERVED in goosefs/worker/store/written_record.c.
versions_named() {
    find "$STATE/node" -path '*/written/??/*' -size +20000k -exec python3 -c '
import struct, sys
def served(path):
    header = open(path, "rb").read(16384)
    return max(struct.unpack_from("<8xQ56xI", header, at) for at in (0, 8192))[1] & 8
sys.exit(len(sys.argv) != 3 or not all(map(served, sys.argv[1:])))' {} +
}
cached() { goosefs fs ls /file | grep -q "PERSISTED.*100%"; }

round "of a dirty file" first second
round "from another machine" second first
kill_some fuse
round "after the kill of a client" first second
wait_for 30 "two workers that will keep the file" versions_named
expect "an upload" timeout 60 goosefs fs persist /file
expect "the edits at the origin" cmp "$STATE/model" "$ORIGIN/file"
wait_for 30 "masters that know it cached" cached
round "of a file that the origin has" second first

# The writer is open when the workers die, with bytes that only they have.
exec 7>>"$STATE/second/file"
echo "before the kill" | tee -a "$STATE/model" >&7
expect "a sync" sync "$STATE/second/file"
kill_workers
echo "after the kill" | tee -a "$STATE/model" >&7
exec 7>&-
expect "the file after the kill of all workers" cmp "$STATE/model" "$STATE/first/file"
expect "another upload" timeout 60 goosefs fs persist /file
expect "all edits at the origin" cmp "$STATE/model" "$ORIGIN/file"
