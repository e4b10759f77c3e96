# Kubelet on node3 finds its disk too full, and evicts every pod that is not critical.
# shellcheck shell=bash

# keep_free PERCENTAGE: restarts kubelet with that eviction threshold.
keep_free() {
    "$LAB" stop 3 &&
        sed -i -E "s/nodefs.available: [^,]*/nodefs.available: $1/" "$LAB_DIR/node3/kubelet.yaml" &&
        "$LAB" start 3
}

# pod_field POD PATH
pod_field() {
    k get pod "$1" -o "jsonpath={$2}"
}

# reader-3 outlasts the pressure, as a node's own agents do. The pod `evictee` is an ordinary one.
start_pressure_readers() {
    k delete pod reader-3 --timeout=120s
    reader_yaml reader-3 node3 hbase | sed 's/^spec:$/&\n  priorityClassName: system-node-critical/' | k apply -f -
    reader_yaml evictee node3 hbase | k apply -f -
    k wait --for=condition=Ready pod/reader-3 pod/evictee --timeout=180s &&
        k exec -i reader-3 -- bash -c 'cat >/tmp/sums' <"$WORK/sums" && start_loop 3 && two_rounds 3
}

has_volume_mounted() {
    "$LAB" node 3 grep -q "/pods/$1/volumes/kubernetes.io~csi/" /proc/self/mountinfo
}

evictee_has_ended() {
    pod_field evictee .status.phase | grep -xE 'Failed|Succeeded'
}

evictee_is_unmounted() {
    local uid
    uid=$(pod_field evictee .metadata.uid) && has_volume_mounted "$uid" && keep_free 99.9% || return 1
    k wait --for=condition=DiskPressure node/node3 --timeout=180s &&
        eventually 300 evictee_has_ended &&
        eventually 180 eval "! has_volume_mounted $uid"
}

# plugin_is_ready_as POD
plugin_is_ready_as() {
    same "$1" "$(plugin_on node3)" && k wait -n fluid-system --for=condition=Ready "pod/$1" --timeout=180s
}

pressure_ends() {
    keep_free 1% && k wait --for=condition=DiskPressure=False node/node3 --timeout=180s || return 1
    # Kubelet has deleted the images that no container used.
    "$LAB" node 3 ctr -n k8s.io images import - <"$WORK/image.tar"
}

late_reader_verifies() {
    reader_yaml late node3 hbase | k apply -f -
    k wait --for=condition=Ready pod/late --timeout=180s &&
        k exec -i late -- bash -c 'cd /data/hbase && sha256sum -c --quiet --strict' <"$WORK/sums"
}

case_disk_pressure() {
    local plugin
    need_readers
    plugin=$(plugin_on node3)
    check "disk pressure: an ordinary and a critical pod have the volume" start_pressure_readers
    check "disk pressure: the ordinary pod is evicted, and its volume is unmounted" evictee_is_unmounted
    check "disk pressure: the Dataset says why the node has no client" eventually 300 dataset_says DiskPressure PodsStarted
    check "disk pressure: the node plugin has stayed" plugin_is_ready_as "$plugin"
    check "disk pressure: it ends; all pods of the runtime return, and no running reader has had an error" under_fault pressure_ends
    check "disk pressure: a new pod mounts the volume and reads every byte" late_reader_verifies
    k delete pod -n fluid-system --field-selector status.phase!=Running,status.phase!=Pending >/dev/null
    check "disk pressure: nothing is left" clean_slate
}
