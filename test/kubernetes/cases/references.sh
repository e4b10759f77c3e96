# A data set that is used from another namespace, and stays as long as that refers to it. Its readers share nodes with
# the owner's writers.
# shellcheck shell=bash

in_other() { # kubectl there
    k -n other "$@"
}

refer() { # refer DATASET VIEW
    k create namespace other --dry-run=client -o yaml | k apply -f -
    k annotate dataset "$1" goosefs.data.fluid.io/shared-with=other --overwrite
    in_other apply -f - <<YAML
apiVersion: data.fluid.io/v1alpha1
kind: Dataset
metadata: {name: $2}
spec: {mounts: [{mountPoint: "dataset://default/$1"}]}
YAML
}

reference_is() {
    [ "$(in_other get dataset "$2" -o 'jsonpath={.status.phase}')" = "$1" ]
}

referring() {
    [ "$(k get dataset hbase -o 'jsonpath={.status.datasetRef[*]}')" = "$1" ]
}

start_other_reader() {
    reader_yaml "reader-1" node1 mirror | in_other apply -f - &&
        in_other wait --for=condition=Ready pod reader-1 --timeout=120s &&
        in_other exec -i reader-1 -- bash -c 'cat >/tmp/sums' <"$WORK/sums"
}

verify_other() {
    in_other exec reader-1 -- bash -c 'cd /data/hbase && [ "$(find . -type f | wc -l)" = "$(wc -l </tmp/sums)" ] &&
        sha256sum -c --quiet --strict /tmp/sums'
}

described() {
    k describe dataset hbase | grep -F "$1"
}

is_gone() {
    ! k get dataset hbase >/dev/null 2>&1
}

# Neither the volume nor its mount has readOnly, so the container runtime binds it "rw".
start_guest() { # start_guest NAME NODE
    writer_yaml "$1" "$2" | in_other apply -f - && in_other wait --for=condition=Ready "pod/$1" --timeout=120s
}

write_model() { # write_model POD TEXT
    in_pod "$1" "echo $2 | dd of=/data/model conv=fsync status=none"
}

guest_only_reads() { # guest_only_reads NAME TEXT
    local out
    [ "$(in_other exec "$1" -- cat /data/model)" = "$2" ] || return 1
    out=$(in_other exec "$1" -- bash -c 'echo overwritten >/data/model' 2>&1) && return 1
    grep -i "read-only file system" <<<"$out"
}

# start_propagated NAME READ_ONLY: a pod on node 1 whose volumeMount gets a recreated mount.
start_propagated() {
    writer_yaml "$1" node1 | sed "s|mountPath: /data|&, mountPropagation: HostToContainer, readOnly: $2|" | k apply -f - &&
        k wait --for=condition=Ready "pod/$1" --timeout=120s
}

kill_keeper_and_launcher() {
    local pids
    pids=$("$LAB" node 1 pgrep -f '^(fuse-keeper|goosefs-fuse launcher) ') || return 1
    # shellcheck disable=SC2086 # several
    "$LAB" node 1 kill -STOP $pids || return 1
    # shellcheck disable=SC2086
    "$LAB" node 1 kill -KILL $pids || true # the holders may have ended with their keeper already
}

has_two_mounts() {
    [ "$(in_pod "$1" 'grep -c " /data " /proc/self/mountinfo')" = 2 ]
}

no_mount_of_writes() {
    ! "$LAB" node 1 grep goosefs-fuse /proc/self/mountinfo && ! "$LAB" node 2 grep goosefs-fuse /proc/self/mountinfo
}

readers_beside_writers() {
    start_buckets || return 1
    rm -rf "$WORK/www/${WRITES[0]}"
    mkdir -p "$WORK/www/${WRITES[0]}/${WRITES[1]}"
    echo old >"$WORK/www/${WRITES[0]}/${WRITES[1]}/old"
    new_key writer >/dev/null
    writable_dataset ReadWriteMany >/dev/null
    refer writes writes >/dev/null
    check "references: a view of a writable Dataset is Bound" eventually 240 reference_is Bound writes
    check "references: on node 1 its pod comes first" start_guest guest-1 node1
    check "references: ... and the owner's pod writes" eval "start_propagated writer-1 false && write_model writer-1 one"
    check "references: ... but not the view's" guest_only_reads guest-1 one
    check "references: on node 2 the owner's pod comes first" start_writer writer-2 node2
    check "references: ... and the view's pod only reads" eval "start_guest guest-2 node2 && guest_only_reads guest-2 one"
    check "references: both mounts outlive their clients' pod" eval "delete_on 2 fuse && write_model writer-2 two &&
        guest_only_reads guest-2 two"
    check "references: a pod with a read-only volumeMount starts" start_propagated watcher true
    check "references: the mounts of node 1 break" kill_keeper_and_launcher
    check "references: ... and are repaired" eval "eventually 120 has_two_mounts watcher && eventually 60 has_two_mounts writer-1"
    check "references: ... the volumeMount is still read-only" refuses_writes watcher
    check "references: ... and the writer writes" write_model writer-1 three
    check "references: all of it can be deleted" clean_slate
    check "references: ... and leaves no mount" eventually 60 no_mount_of_writes
}

case_references() {
    clean_slate
    k apply -f "$WORK/dataset.yaml" >/dev/null
    runtime hbase 2 SSD /mnt/disk1 2G >/dev/null
    refer hbase mirror >/dev/null
    check "references: a Dataset of another namespace is Bound" eventually 240 reference_is Bound mirror
    check "references: ... and the other one names it" eventually 60 referring other/mirror
    check "references: a pod there mounts it" start_other_reader
    check "references: ... and reads every byte" verify_other
    k delete dataset hbase --wait=false >/dev/null
    check "references: the other one is not deleted, and says why" eventually 60 described "still use claim mirror"
    in_other delete pod reader-1 --timeout=120s >/dev/null
    check "references: ... nor without a pod" eventually 60 described "refer to it (status.datasetRef), e.g. other/mirror"
    check "references: a new pod still reads every byte" eval "start_other_reader && verify_other"
    in_other delete pod reader-1 --timeout=120s >/dev/null
    in_other delete dataset mirror --timeout=120s >/dev/null
    check "references: it goes with the last reference" eventually 120 is_gone
    clean_slate
    readers_beside_writers
    k delete namespace other --wait=false >/dev/null
}
