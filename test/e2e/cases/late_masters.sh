# While the masters can't start, the mount point stays covered: a program that does not wait for `goosefs up` loses nothing.
# shellcheck shell=bash

mkdir -p "$ORIGIN" "$STATE/up"
up=(goosefs up --detach --writable --property goosefs.fuse.start.timeout=1s "file://$ORIGIN" "$STATE/up")
journals=$STATE/node/up/pods

stop_more() {
    umount "$journals" 2>/dev/null || true
}

expect "a data set" "${up[@]}"
export GOOSEFS_CONF_DIR=$STATE/node/up/goosefs/default/up/conf
expect "a stop" goosefs down
rm "$STATE"/node/up/log/*.log # a slow first start has logged the timeout, too
mount --bind -o ro "$journals" "$journals"
"${up[@]}" >"$STATE/up.txt" 2>&1 &
starter=$!
wait_for 60 "the client's start timeout" grep -qs "serving without masters" -r "$STATE/node/up/log"

dd if=/dev/zero of="$STATE/up/early" bs=1000 count=1 conv=fsync status=none &
writer=$!
mount -o remount,bind,rw "$journals"
expect "a start in the end" wait $starter
expect "a write that has waited" wait $writer
expect "an origin that has all" goosefs fs persist --timeout 2m /
expect "the file at the origin" test "$(stat -c %s "$ORIGIN/early")" = 1000
expect "a stop" goosefs down
expect "an empty mount point" test -z "$(ls -A "$STATE/up")"
stop_more
