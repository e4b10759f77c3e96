# A closed file that is larger than the cache is restored after the journals are lost, although its mount has another id then.
# shellcheck shell=bash

mkdir -p "$ORIGIN/first" "$ORIGIN/second" "$STATE/mnt"
runtime hbase 1 1
sed -i 's/quota: 2G/quota: 12M/; s/^spec:$/&\n  properties: {goosefs.user.file.persistence.initial.wait.time: 1h}/' "$STATE/runtime.yaml"

start() { # start NAME...: a mount for each directory of the origin
    local name
    {
        printf 'apiVersion: data.fluid.io/v1alpha1\nkind: Dataset\nmetadata: {name: hbase}\n'
        printf 'spec:\n  accessModes: [ReadWriteMany]\n  mounts:\n'
        for name in "$@"; do
            echo "    - {mountPoint: \"file://$ORIGIN/$name\", path: /$name}"
        done
    } >"$STATE/dataset.yaml"
    expect "a writable data set" up_data_set --mount "$STATE/mnt" >"$STATE/up.txt" 2>&1
}
mount_id() { goosefs fs stat /second | grep -o 'mountId=[0-9]*'; }
no_objects() { [ ! -e "$ORIGIN/second/.goosefs-spill" ]; }
is_orphan() { goosefs fsadmin orphans | grep -q ' /second/checkpoint$'; }

start second
noise 4 $((30 << 20)) >"$STATE/model"
expect "a synced file" dd if="$STATE/model" of="$STATE/mnt/second/checkpoint" bs=1M conv=fsync status=none
expect "temporary objects" [ -d "$ORIGIN/second/.goosefs-spill" ]
before=$(mount_id)

goosefs down
expect "no upload yet" [ ! -e "$ORIGIN/second/checkpoint" ]
rm -r "$STATE"/node/*/pods/default/hbase-master-0/{journal,metastore}
start first second
expect "another id of the mount" [ "$(mount_id)" != "$before" ]
wait_for 60 "the orphan" is_orphan
expect "a restore" goosefs fsadmin orphans --restore
expect "an upload" timeout 120 goosefs fs persist /
expect "the checkpoint at the origin" cmp "$STATE/model" "$ORIGIN/second/checkpoint"
wait_for 120 "the end of the temporary objects" no_objects
