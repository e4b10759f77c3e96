# A state directory of release 119fcce4 (fixtures/make) is migrated, with a SIGKILL after each step.
# Its origin is gone, so every name has to come from the journals and every byte from the caches.
# shellcheck shell=bash

mount --bind "$STATE" /media # where the fixture was written; the case has mounts of its own
tar -C /media -xJf "$SOURCE_DIR/test/surface/fixtures/fluid-local-1.tar.xz"
run=(fluid-controller run --platform=local --state-dir=/media/node --mount-root=/media/runtime-mnt --kubelet-root=/media/kubelet)
export FLUID_CONTROLLER_SOCKET=/media/node/control.sock

say "refused while a process of the former release runs"
echo "$$ $(cut -d' ' -f22 /proc/$$/stat) 0" >/media/node/pods/default/hbase-master-0/goosefs-master.pid
refuse "${run[@]}"
expect_text "$STATE/output" "kill $$"
expect_text /media/node/version "fluid-local 1"
echo "$$ 1 0" >/media/node/pods/default/hbase-master-0/goosefs-master.pid # another process had this pid

say "killed before its second rename, again and again"
is_dead_or_done() {
    [ ! -d /media/node/pods ] || ! kill -0 "$1"
}
steps=0
while [ -d /media/node/pods ]; do
    steps=$((steps + 1))
    [ "$steps" -le 20 ] || fail "the migration makes no progress"
    strace -o /dev/null -e trace=/^rename -e inject=/^rename:signal=KILL:when=2 "${run[@]}" 2>>"$STATE/killed.log" &
    tracer=$!
    wait_for 60 "the end of step $steps" is_dead_or_done "$tracer"
    [ -d /media/node/pods ] || kill -KILL "$(cat /media/node/lock)" || true
    wait "$tracer" || true
done
# The version, three masters, four caches, disks/ and pods/.
expect "ten steps, not $steps" test "$steps" = 10

"${run[@]}" 2>"$STATE/fluid-controller.log" &
# shellcheck disable=SC2034 # the release's stop_platform ends it
CONTROLLER_PID=$!
expect "Bound" bound
fluid-controller wait --for=condition=Ready goosefsruntime/hbase --timeout=90s
(cd /media/runtime-mnt/goosefs/default/hbase/goosefs-fuse/hbase && sha256sum --check --quiet --strict /media/sums)
expect_text /media/node/version "fluid-local 2"
expect "no cache left behind" test -z "$(find /media/node/version-1/disks -type f)"
expect "one directory for each worker" test "$(find /media/disk/default/hbase -mindepth 1 -maxdepth 1 | wc -l)" = 2
fluid-controller get dataset hbase -o json >"$STATE/output"
expect_text "$STATE/output" "\"creationTimestamp\": \"$(date -u -r /media/node/objects/dataset.* +%FT%T)"
