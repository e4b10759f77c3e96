# A bucket that pods write: from several nodes, while clients, workers and masters are killed.
# shellcheck shell=bash

WRITES=(writes w) # the bucket, and the directory in it

# writable_dataset MODE [MORE_OF_THE_RUNTIME]: the bucket as data set "writes", with two workers.
writable_dataset() {
    k apply -f - <<YAML
apiVersion: data.fluid.io/v1alpha1
kind: Dataset
metadata: {name: writes, annotations: {goosefs.data.fluid.io/quota: 2Gi}}
spec:
  accessModes: [$1]
  mounts:
    - mountPoint: s3://${WRITES[0]}/
      path: /
      options: {fs.s3a.endpoint: "$BUCKETS"}
      encryptOptions:
        - {name: fs.s3a.access.key, valueFrom: {secretKeyRef: {name: bucket, key: id}}}
        - {name: fs.s3a.secret.key, valueFrom: {secretKeyRef: {name: bucket, key: secret}}}
YAML
    runtime writes 2 SSD /mnt/disk1 1Gi "  master: {replicas: 3}
${2:-}"
}

# writer_yaml NAME NODE [READ_ONLY] [SECURITY_CONTEXT]; NODE "": the scheduler chooses.
writer_yaml() {
    cat <<YAML
apiVersion: v1
kind: Pod
metadata: {name: $1, labels: {test: writer}}
spec:
  nodeName: "$2"
  restartPolicy: Never
  terminationGracePeriodSeconds: 1
  tolerations: [{operator: Exists}]
  securityContext: ${4:-{\}}
  containers:
    - name: writer
      image: goosefs.local/goosefs:latest
      imagePullPolicy: Never
      command: [bash, -c, "trap 'exit 0' TERM; sleep infinity & wait"]
      volumeMounts: [{name: data, mountPath: /data}]
  volumes: [{name: data, persistentVolumeClaim: {claimName: writes, readOnly: ${3:-false}}}]
YAML
}

start_writer() {
    writer_yaml "$@" | k apply -f - && k wait --for=condition=Ready "pod/$1" --timeout=120s
}

in_pod() {
    local pod=$1
    shift
    # kubectl waits for ever if the command ends without reading a large input.
    LAB_KUBECTL_SECONDS=300 k exec -i "$pod" -- bash -ec "$@"
}

# Close-to-open: what one pod has closed or renamed, the other one finds at its next open.
write_and_read() {
    in_pod writer-1 "mkdir -p /data/${WRITES[1]}; echo one >/data/${WRITES[1]}/a"
    [ "$(in_pod writer-2 "cat /data/${WRITES[1]}/a")" = one ] || return 1
    in_pod writer-2 "cd /data/${WRITES[1]}; echo two >b; mv b a"
    [ "$(in_pod writer-1 "cat /data/${WRITES[1]}/a; ls /data/${WRITES[1]}")" = "two
a" ]
}

# A checkpoint after the other: written, synced and renamed over one of four, until /tmp/stop appears.
start_checkpoints() {
    in_pod writer-1 'cat >/tmp/loop' <<'LOOP'
n=0 errors=0
cd /data/w
while [ ! -e /tmp/stop ]; do
    n=$((n + 1))
    name=checkpoint-$((n % 4))
    head -c 4000000 /dev/urandom >/tmp/source
    if dd if=/tmp/source of=$name.new bs=1M conv=fsync 2>>/tmp/errors && mv $name.new $name 2>>/tmp/errors; then
        cp /tmp/source "/tmp/$name"
    else
        errors=$((errors + 1))
    fi
    echo "$n $errors" >/tmp/result.new
    mv /tmp/result.new /tmp/result
done
(cd /tmp && sha256sum checkpoint-*) >/tmp/sums.new
mv /tmp/sums.new /tmp/sums
LOOP
    in_pod writer-1 'bash /tmp/loop >/dev/null 2>&1 &'
}

checkpoints() {
    in_pod writer-1 'cat /tmp/result 2>/dev/null || echo 0 0'
}

checkpoints_at_least() {
    local n
    read -r n _ < <(checkpoints)
    [ "$n" -ge "$1" ]
}

# still_written COMMAND...: the fault, four more checkpoints, and none has failed.
still_written() {
    local n errors
    read -r n _ < <(checkpoints)
    "$@" || return 1
    eventually 120 checkpoints_at_least $((n + 4)) || { echo "the writer does not go on"; return 1; }
    read -r _ errors < <(checkpoints)
    in_pod writer-1 'grep -v records /tmp/errors | grep -v copied | tail -n 5' || true
    [ "$errors" = 0 ]
}

# delete_on NODE ROLE: the pod of that role there, and waits until all are ready again.
delete_on() {
    k delete pod -l "release=writes,role=goosefs-$2" --field-selector "spec.nodeName=node$1" --wait=true
    eventually 120 writes_ready
}

writes_ready() {
    [ "$(phases writes)" = "Ready Ready Ready" ]
}

delete_writes_leader() {
    local leader
    leader=$(k exec writes-master-0 -- goosefs fs leader)
    k delete pod "${leader%%[.:]*}" --wait=true
    eventually 120 writes_ready
}

delete_worker() {
    k delete "$(k get pods -l release=writes,role=goosefs-worker -o name | head -n 1)" --wait=true
    eventually 120 writes_ready
}

stop_checkpoints() {
    in_pod writer-1 ': >/tmp/stop; for i in {1..600}; do [ -e /tmp/sums ] && exit; sleep 0.1; done; exit 1'
    in_pod writer-1 'cat /tmp/sums' >"$WORK/checkpoints"
    cat "$WORK/checkpoints"
    [ "$(wc -l <"$WORK/checkpoints")" = 4 ]
}

bucket_has() {
    (cd "$WORK/www/${WRITES[0]}/${WRITES[1]}" && sha256sum -c --quiet "$WORK/checkpoints")
}

# What was renamed is not there under its former name, too.
bucket_has_no_more() {
    local left
    left=$(find "$WORK/www/${WRITES[0]}/${WRITES[1]}" -name '*.new')
    echo "$left"
    [ -z "$left" ]
}

refuses_writes() {
    local out
    out=$(in_pod "$1" "echo x >/data/${WRITES[1]}/refused" 2>&1) && return 1
    echo "$out"
    grep -qi "read-only file system" <<<"$out"
}

# As user 1000 of group 2000: at the root, and in a directory that the bucket had before.
anybody_writes() {
    in_pod "$1" 'echo mine >/data/mine; echo more >/data/models/more; mkdir /data/models/new
        mv /data/mine /data/models/new/; cat /data/models/new/mine'
}

waits_for_origin() {
    local message
    message=$(k get dataset writes -o 'jsonpath={.status.conditions[?(@.type=="OriginUpToDate")].message}')
    echo "$message"
    grep -q "not at the origin" <<<"$message"
}

# Deleted while its bucket is away, a data set stays until the bucket has everything.
delete_while_away() {
    kill -STOP "$(cat "$WORK/store.pid")"
    in_pod writer-1 "echo last >/tmp/last; dd if=/tmp/last of=/data/${WRITES[1]}/last conv=fsync"
    k delete pod -l test=writer --wait=true
    k delete dataset writes --wait=false
    eventually 120 waits_for_origin
}

bucket_gets_the_rest() {
    kill -CONT "$(cat "$WORK/store.pid")"
    eventually 180 everything_gone || return 1
    [ "$(cat "$WORK/www/${WRITES[0]}/${WRITES[1]}/last")" = last ]
}

# Pods of one node at a time: the one on node 2 starts when none is left on node 1.
other_node_waits() {
    writer_yaml writer-2 node2 | k apply -f -
    eventually 90 said "pods on node node2 wait" writes
}

other_node_follows() {
    k delete pod writer-1 --wait=true
    k wait --for=condition=Ready pod/writer-2 --timeout=240s && in_pod writer-2 'cat /data/one; echo two >/data/two'
}

second_pod_waits() {
    writer_yaml writer-2 "" | k apply -f -
    eventually 60 said "ReadWriteOncePod" writer-2
}

said() {
    k get events --field-selector "involvedObject.name=$2" -o 'jsonpath={.items[*].message}' | grep -F "$1"
}

case_writes() {
    clean_slate
    start_buckets || return 1
    rm -rf "$WORK/www/${WRITES[0]}"
    mkdir -p "$WORK/www/${WRITES[0]}/models"
    echo old >"$WORK/www/${WRITES[0]}/models/old"
    new_key writer >/dev/null
    writable_dataset ReadWriteMany >/dev/null
    check "writes: a Dataset with ReadWriteMany is Bound" eventually 120 phase_of writes Bound
    check "writes: a pod on node 1 mounts it" start_writer writer-1 node1
    check "writes: ... and one on node 2" start_writer writer-2 node2
    check "writes: each reads what the other one has closed or renamed" write_and_read
    check "writes: a read-only pod starts" start_writer reader-ro node2 true
    check "writes: ... reads" in_pod reader-ro "cat /data/${WRITES[1]}/a"
    check "writes: ... and can't write" refuses_writes reader-ro
    check "writes: a pod with fsGroup starts as user 1000" start_writer writer-3 node3 false \
        '{runAsUser: 1000, runAsGroup: 1000, fsGroup: 2000}'
    check "writes: ... and writes" anybody_writes writer-3

    start_checkpoints
    check "writes: checkpoints, with fsync and rename" still_written true
    check "writes: ... go on when their client's pod is deleted" still_written delete_on 1 fuse
    check "writes: ... a worker's pod" still_written delete_worker
    check "writes: ... the leader's pod" still_written delete_writes_leader
    check "writes: the last ones are there" stop_checkpoints
    check "writes: the pod on node 2 reads the same" in_pod writer-2 'cat >/tmp/sums; cd /data/w; sha256sum -c /tmp/sums' \
        <"$WORK/checkpoints"
    check "writes: so has the bucket" eventually 120 bucket_has
    check "writes: ... and nothing under a former name" eventually 60 bucket_has_no_more
    check "writes: a deleted Dataset waits for its bucket" delete_while_away
    check "writes: ... and goes when that has everything" bucket_gets_the_rest

    writable_dataset ReadWriteOnce >/dev/null
    check "writes: a Dataset with ReadWriteOnce is Bound" eventually 120 phase_of writes Bound
    check "writes: a pod on node 1 has it" start_writer writer-1 node1
    check "writes: ... and writes" in_pod writer-1 'echo one >/data/one'
    check "writes: one on node 2 waits" other_node_waits
    check "writes: ... until the first has gone" other_node_follows
    clean_slate

    writable_dataset ReadWriteOncePod >/dev/null
    check "writes: a Dataset with ReadWriteOncePod is Bound" eventually 120 phase_of writes Bound
    check "writes: one pod has it" start_writer writer-1 node1
    check "writes: a second one waits" second_pod_waits
    check "writes: no pod, no data set, nothing left" clean_slate
}
