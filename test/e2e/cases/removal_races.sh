# Calls that race with the removal of their name succeed, as on a local disk.
# shellcheck shell=bash

. script/lib/writable.sh

PODS=$STATE/shared/pods
mkdir -p "$ORIGIN"/{local,remote} "$PODS"
start_writable "file://$ORIGIN"

# As on Kubernetes, the callers are outside the mount's PID namespace, so all have process id 0.
# LeakSanitizer needs that namespace's /proc, so the mount comes here by propagation.
mount --bind --make-shared "$STATE/shared" "$STATE/shared"
unshare --pid --kill-child --mount-proc --propagation unchanged \
    goosefs-fuse --properties "$STATE/mount.properties" mount "$PODS" 2>"$STATE/pods.log" &
client=$!
stop_more() {
    umount "$PODS" || kill -KILL "$client"
    wait "$client" || true
    umount -l "$STATE/shared"
}
wait_for 20 "the mount" mountpoint -q "$PODS"

expect "no error on one node" python3 test/e2e/removal_races.py "$PODS/local"
expect "no error on another node" python3 test/e2e/removal_races.py "$STATE/first/remote" "$PODS/remote"
wait_for 30 "an origin without hidden names" has_no_hidden_names
expect_all_records_applied
expect "an end" goosefs down --volumes
