# Where no worker has a disk, fsync(2) returns when the origin has the file, and fails if the origin refuses it.
# shellcheck shell=bash

. script/lib/writable.sh

mkdir -p "$ORIGIN" "$STATE/up" "$STATE/node/up/disks"
mount -t tmpfs -o mode=755 tmpfs "$STATE/node/up/disks"
stop_more() { umount "$STATE/node/up/disks"; }
start_writable --workers 2 "file://$ORIGIN"

expect "synced bytes at the origin" timeout 300 python3 -B test/e2e/memory_tiers.py "$STATE/first" "$STATE/second" "$ORIGIN"
expect_text "$STATE/first.log" "fsync failed: the file is in memory only"
expect "an end" goosefs down
