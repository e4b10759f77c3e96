# The node of a data set's only worker is drained while a pod on another node writes all the time. The parent of the cache
# belongs to another user.
# shellcheck shell=bash

FOREIGN_PARENT=/mnt/foreign/default/hbase

# The master and the writer get node1, and workers the other nodes.
only_worker_dataset() {
    on_each_node install -d -m 700 -o 1000 -g 1000 $FOREIGN_PARENT
    bucket_dataset s3://steady/
    k patch dataset hbase --type merge -p '{"spec":{"accessModes":["ReadWriteMany"]}}'
    k label node node2 hbase-cache=true
    runtime hbase 1 SSD /mnt/foreign 1Gi '  master: {replicas: 1, nodeSelector: {kubernetes.io/hostname: node1}}
  worker: {nodeSelector: {hbase-cache: "true"}}'
    eventually 180 phase_of hbase Bound
}

# Each file stays open until the next one has data, so that some file is always dirty. /tmp/acknowledged has the closed ones.
start_steady_writer() {
    writer_yaml steady node1 | sed 's/claimName: writes/claimName: hbase/' | k apply -f - &&
        k wait --for=condition=Ready pod/steady --timeout=180s || return 1
    k exec -i steady -- bash -c 'cat >/tmp/loop; bash /tmp/loop >/tmp/errors 2>&1 &' <<'LOOP'
cd /data/hbase
for ((n = 1; ; n++)); do
    exec {next}>"$n" && echo "$n" >&"$next" || echo "file $n failed"
    [ -z "$open" ] || { exec {open}>&-; echo $((n - 1)) >>/tmp/acknowledged; }
    open=$next
    [ ! -e /tmp/stop ] || break
    sleep 0.5
done
: >/tmp/stopped
LOOP
    k wait --for=jsonpath='{.spec.maxUnavailable}'=0 pdb/hbase-worker --timeout=120s
}

workers_are_on() {
    same "$1" "$(k get pods -l role=goosefs-worker -o 'jsonpath={.items[*].spec.nodeName}')"
}

bucket_has_steady_files() {
    local n
    while read -r n; do
        [ "$(cat "$WORK/www/steady/$n")" = "$n" ] || return 1
    done <"$WORK/acknowledged"
}

steady_writer_lost_nothing() {
    k exec steady -- bash -c ': >/tmp/stop' && eventually 180 k exec steady -- ls /tmp/stopped &&
        k exec steady -- bash -c '! grep . /tmp/errors' && k exec steady -- cat /tmp/acknowledged >"$WORK/acknowledged" &&
        [ -s "$WORK/acknowledged" ] && eventually 120 bucket_has_steady_files
}

caches_are_removed() {
    clean_slate && same "" "$(on_each_node find $FOREIGN_PARENT -mindepth 2)" &&
        same "" "$(k get events --field-selector reason=ErrorProcessRuntime -o 'jsonpath={.items[*].message}' | grep -F 'stay on')"
}

case_only_worker() {
    clean_slate
    start_buckets || return 1
    rm -rf "$WORK/www/steady"
    mkdir "$WORK/www/steady"
    new_key steady >/dev/null
    check "only worker: a writable Dataset is Bound" only_worker_dataset
    check "only worker: under a steady writer the budget holds the worker" start_steady_writer
    k cordon node2 >/dev/null
    check "only worker: while no other node takes a worker, the Dataset says why a drain waits" \
        eventually 180 dataset_says "or the writing has to stop" WorkersEvictable
    k label node node3 hbase-cache=true >/dev/null
    check "only worker: with such a node, the drain ends" drain_node node2
    check "only worker: one worker remains, on that node" eventually 180 workers_are_on node3
    check "only worker: no write failed, and the bucket has every file" steady_writer_lost_nothing
    k uncordon node2 >/dev/null
    check "only worker: the caches are removed from another user's directory" caches_are_removed
    on_each_node rm -rf /mnt/foreign
}
