# A resize to the present size copies and uploads nothing, and a cut copies only the bytes that stay.
# shellcheck shell=bash

. script/lib/writable.sh
. test/e2e/edits.sh

mkdir "$ORIGIN"
noise 1 $((24 << 20)) >"$STATE/model"
for name in same little most; do
    cp "$STATE/model" "$ORIGIN/$name"
done
touch -d 2001-01-01 "$ORIGIN/same"
start_writable "file://$ORIGIN"

sent() { worker_total goosefs_worker_written_bytes_total; } # also the records of delegations

object=$(stat -c %i "$ORIGIN/same")
expect "fallocate within the size" fallocate -l 4096 "$STATE/first/same"
expect "ftruncate to the size" truncate -s 24M "$STATE/first/same"
expect "truncate to the size" python3 -c 'import os, sys; os.truncate(sys.argv[1], 24 << 20)' "$STATE/first/same"
expect "a new mtime, as on a local disk" test "$STATE/second/same" -nt "$STATE/model"
expect "write-back" goosefs fs persist --timeout 2m /
expect "no copy on the workers" test "$(sent)" -lt 65536
expect "no upload" test "$(stat -c %i "$ORIGIN/same")" = "$object"

expect "the whole file in another node's cache" cmp "$STATE/model" "$STATE/second/little"
expect "a cut" truncate -s 1000 "$STATE/first/little"
expect "a copy of the rest alone" test "$(sent)" -lt 65536
expect "the rest on another node" cmp "$STATE/second/little" <(head -c 1000 "$STATE/model")
expect "zeros behind the cut" truncate -s 3000 "$STATE/first/little"
expect "a small cut" truncate -s 20M "$STATE/first/most"
expect "no copy of what it cuts off" test "$(sent)" -lt $((21 << 20))
expect "write-back of the cuts" goosefs fs persist --timeout 2m /
expect "the short file" cmp "$ORIGIN/little" <(head -c 1000 "$STATE/model" && head -c 2000 /dev/zero)
expect "the long file" cmp "$ORIGIN/most" <(head -c 20M "$STATE/model")
expect "an end" goosefs down --volumes
