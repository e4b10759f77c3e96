# A writable data set whose runtime names no tiers keeps dirty files on a disk. Those that it has in memory stay, and so does the
# disk when the data set becomes read-only.
# shellcheck shell=bash

mkdir -p "$ORIGIN" "$STATE/mnt"
export GOOSEFS_CONF_DIR="$STATE/node/hbase/goosefs/default/hbase/conf"

# start_with MODE [TIERS]
start_with() {
    cat >"$STATE/dataset.yaml" <<YAML
apiVersion: data.fluid.io/v1alpha1
kind: Dataset
metadata: {name: hbase}
spec: {accessModes: [$1], mounts: [{mountPoint: "file://$ORIGIN", path: /}]}
YAML
    cat >"$STATE/runtime.yaml" <<YAML
apiVersion: data.fluid.io/v1alpha1
kind: GooseFSRuntime
metadata: {name: hbase}
spec:
  properties: {goosefs.user.file.writetype.default: MUST_CACHE}
  tieredstore: {levels: [${2:-}]}
YAML
    expect "a data set with $1" up_data_set --mount "$STATE/mnt"
}

has_ended() { [ ! -e "/proc/$1/fd/0" ]; }

# The supervisor is stopped first, or it would start the others again.
kill_all() {
    local pids pid
    mapfile -t pids < <(goosefs ps | awk '$3 ~ /^[0-9]+$/ { print $3 }')
    kill -STOP "${pids[@]}"
    kill -KILL "${pids[@]}"
    for pid in "${pids[@]}"; do
        wait_for 30 "the end of process $pid" has_ended "$pid"
    done
    umount -l "$STATE/mnt"
}

empty_memory() { mount -t tmpfs -o mode=1777 none /dev/shm; }

noise 1 300000 >"$STATE/old"
noise 2 $((3 << 20)) >"$STATE/new"

empty_memory
start_with ReadWriteMany "{mediumtype: MEM, path: /dev/shm, quota: 1Gi}"
cp "$STATE/old" "$STATE/mnt/old"
kill_all

start_with ReadWriteMany
expect "the dirty file in memory" cmp "$STATE/old" "$STATE/mnt/old"
expect "its write-back" goosefs fs persist /old
expect "its bytes at the origin" cmp "$STATE/old" "$ORIGIN/old"
dd if="$STATE/new" of="$STATE/mnt/new" bs=1M conv=fsync status=none
expect "a synced file that only the worker has" [ ! -e "$ORIGIN/new" ]

# A reboot.
kill_all
umount /dev/shm
empty_memory
cat /proc/sys/kernel/random/uuid >"$STATE/boot_id"
mount --bind "$STATE/boot_id" /proc/sys/kernel/random/boot_id
start_with ReadWriteMany
expect "the synced file after a reboot" cmp "$STATE/new" "$STATE/mnt/new"

kill_all
start_with ReadOnlyMany
expect "the dirty file of a data set that has become read-only" cmp "$STATE/new" "$STATE/mnt/new"

kill_all
start_with ReadWriteMany
expect "its write-back" goosefs fs persist /new
expect "its bytes at the origin" cmp "$STATE/new" "$ORIGIN/new"
expect "the removal of the data set" goosefs down --volumes hbase
expect "no disk left" [ ! -e "$STATE/node/hbase/disks" ]
umount /dev/shm /proc/sys/kernel/random/boot_id
