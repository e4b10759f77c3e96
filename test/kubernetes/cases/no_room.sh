# Pods of a runtime that a quota refuses, or for which no node has room.
# shellcheck shell=bash

quota_admits_one_pod() {
    k create quota pods --hard=pods=1 && k wait --for=jsonpath='{.status.hard.pods}'=1 quota/pods --timeout=120s
}

client_gets_room() {
    k patch goosefsruntime hbase --type json -p '[{"op": "remove", "path": "/spec/fuse/resources"}]' &&
        start_reader 1 && verify_node 1
}

no_pod_waits() {
    k wait --for=condition=PodsStarted dataset/hbase --timeout=120s
}

case_no_room() {
    clean_slate
    check "no room: a quota admits one pod" quota_admits_one_pod
    dataset hbase hbase/stable/ "" >/dev/null
    runtime hbase 1 SSD /mnt/disk1 1Gi "  fuse: {resources: {requests: {cpu: 1000}}}" >/dev/null
    check "no room: the Dataset names the quota" eventually 180 dataset_says "pod cannot be created: exceeded quota: pods"
    k delete quota pods >/dev/null
    check "no room: without the quota it is Bound" eventually 300 phase_of hbase Bound
    reader_yaml reader-1 node1 hbase | k apply -f - >/dev/null
    check "no room: the Dataset says that the client fits no node" eventually 180 dataset_says "Insufficient cpu" PodsStarted
    check "no room: with a smaller client the waiting pod reads every byte" client_gets_room
    check "no room: the condition is true again" no_pod_waits
    check "no room: nothing is left" clean_slate
}
