# A node reads back what it has written: from the page cache, or in large requests if unaligned writes left many pages invalid.
# shellcheck shell=bash

. script/lib/writable.sh

mkdir -p "$ORIGIN"
start_writable "file://$ORIGIN"
noise 1 $((8 << 20)) >"$STATE/model"

requests() {
    awk -v name="goosefs_fuse_op_seconds_count{op=\"$1\"}" '$1 == name { print $2 }' "$STATE/first/.goosefs.stat"
}

for size in 1000 10000 1000000 1048576; do
    dd if="$STATE/model" of="$STATE/first/$size" bs=$size status=none
    expect "a writer that has ended" goosefs fs persist "/$size"
    before=$(requests read)
    expect "the bytes of writes of $size" cmp "$STATE/model" "$STATE/first/$size"
    reads=$(($(requests read) - before))
    expect "few reads after writes of $size, not $reads" [ $reads -le 200 ]
done
expect "an end" goosefs down --volumes
