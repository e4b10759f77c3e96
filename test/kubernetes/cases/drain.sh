# Nodes that are drained: one that is then deleted, as node pools do, and that of a single master.
# shellcheck shell=bash

drain_node() {
    k drain "$1" --ignore-daemonsets --force --delete-emptydir-data --timeout=240s
}

master_was_replaced() {
    k get events --field-selector involvedObject.name=hbase,reason=MasterReplaced -o 'jsonpath={.items[*].message}' |
        grep -F "node $1 was deleted"
}

next_master_may_go() {
    [ "$(k get pdb hbase-master -o 'jsonpath={.status.disruptionsAllowed}')" = 1 ]
}

# The scheduler only prefers to keep masters apart, so this takes a node that has exactly one.
node_with_one_master() {
    k get pods -l role=goosefs-master -o 'jsonpath={range .items[*]}{.spec.nodeName}{"\n"}{end}' | sort | uniq -u | tail -n 1 | grep -o '[0-9]$'
}

# drain_and_delete N OTHER...
drain_and_delete() {
    local n=$1
    shift
    drain_node "node$n" || return 1
    "$LAB" crash "$n"
    k delete node "node$n"
    eventually 240 quorum_complete || { k get pods,pvc -o wide; return 1; }
    two_rounds "$@" && no_errors "$@"
}

rejoin_node() {
    "$LAB" start "$1"
    eventually 240 all_ready
}

case_drain() {
    local n others
    need_readers
    n=$(node_with_one_master) || return 1
    read -ra others <<<"$(seq 3 | grep -vx "$n" | xargs)"
    check "drain: a node is drained and deleted: its master is replaced, no read error" drain_and_delete "$n" "${others[@]}"
    check "drain: the Dataset has an event about it" master_was_replaced "node$n"
    check "drain: the budget lets the next master go" eventually 60 next_master_may_go
    check "drain: a new node joins" rejoin_node "$n"
    check "drain: a pod on it mounts the claim" start_reader "$n"
    start_loop "$n"
}

# ---- a single master ----

single_master_dataset() {
    bucket_dataset s3://drained/ >/dev/null
    k patch dataset hbase --type merge -p '{"spec":{"accessModes":["ReadWriteMany"]}}'
    runtime hbase 2 SSD /mnt/disk1 1Gi '  master: {replicas: 1}'
}

# A pod on that node which saves a checkpoint well after SIGTERM, when an unprotected master would be gone.
start_saver() {
    k apply -f - <<YAML
apiVersion: v1
kind: Pod
metadata: {name: saver, labels: {test: writer}}
spec:
  nodeName: $1
  restartPolicy: Never
  terminationGracePeriodSeconds: 120
  containers:
    - name: saver
      image: goosefs.local/goosefs:latest
      imagePullPolicy: Never
      command: [bash, -c, "trap 'sleep 8; printf %2097152s saved >/data/hbase/checkpoint; exit' TERM; sleep infinity & wait"]
      volumeMounts: [{name: data, mountPath: /data}]
  volumes: [{name: data, persistentVolumeClaim: {claimName: hbase}}]
YAML
    k wait --for=condition=Ready pod/saver --timeout=120s
}

single_master_is_held() {
    [ "$(k get pdb hbase-master -o 'jsonpath={.status.currentHealthy} {.status.disruptionsAllowed}')" = "1 0" ]
}

# A master that started empty would number the inode differently.
mount_point_id() {
    k exec hbase-master-0 -- goosefs fs stat -f %i /hbase
}

master_left() {
    k get pod hbase-master-0 -o 'jsonpath={.status.containerStatuses[0].ready} {.spec.nodeName}' | grep '^true' | grep -v " $1\$"
}

checkpoint_is_in_bucket() {
    printf %2097152s saved | cmp - "$WORK/www/drained/checkpoint"
}

case_single() {
    local node id
    clean_slate
    start_buckets || return 1
    rm -rf "$WORK/www/drained"
    mkdir "$WORK/www/drained"
    new_key drained >/dev/null
    single_master_dataset >/dev/null
    check "single: a writable Dataset with one master is Bound" eventually 120 phase_of hbase Bound
    node=$(k get pod hbase-master-0 -o 'jsonpath={.spec.nodeName}')
    id=$(mount_point_id) || return 1
    check "single: a pod on the master's node mounts it" start_saver "$node"
    check "single: the budget holds the master" eventually 60 single_master_is_held
    check "single: the drain of that node ends" drain_node "$node"
    check "single: the bucket has what the pod saved after SIGTERM" checkpoint_is_in_bucket
    check "single: the master runs on another node" eventually 120 master_left "$node"
    check "single: its journal came with it" same "$id" "$(mount_point_id)"
    k uncordon "$node" >/dev/null
    check "single: nothing is left" clean_slate
}
