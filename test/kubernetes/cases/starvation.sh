# Three masters that share a tenth of a processor.
# shellcheck shell=bash

masters_are_ready() {
    same "true true true" "$(k get pods -l role=goosefs-master -o 'jsonpath={.items[*].status.containerStatuses[0].ready}')"
}

# With its journal, a master is ready only once another one has confirmed that journal over a new TLS connection.
restarted_master_is_ready() {
    k delete pod hbase-master-1 --timeout=120s && eventually 480 masters_are_ready
}

case_starvation() {
    clean_slate
    dataset hbase hbase/stable/ "" >/dev/null
    runtime hbase 1 SSD /mnt/disk1 1Gi "  master: {replicas: 3, resources: {limits: {cpu: 30m}}}" >/dev/null
    check "starvation: all three masters become ready" eventually 480 masters_are_ready
    check "starvation: their limit is 30m" same 30m "$(pod_field hbase-master-1 '.spec.containers[0].resources.limits.cpu')"
    check "starvation: a restarted master becomes ready" restarted_master_is_ready
    check "starvation: the Dataset is Bound" eventually 240 phase_of hbase Bound
    check "starvation: nothing is left" clean_slate
}
