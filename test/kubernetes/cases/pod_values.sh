# The chart's values for the pods of runtimes. The lab's nodes do not enforce SELinux.
# shellcheck shell=bash

# controllers_with [OPTION...]: of deploy/generate.
controllers_with() {
    deploy/generate --output "$WORK/values" "$@" && k apply -f "$WORK/values/30-controllers.yaml" &&
        k rollout status -n fluid-system deployment/goosefsruntime-controller --timeout=180s
}

# of_roles PATH: that field of the master's, the worker's and the client's pod.
of_roles() {
    local role
    for role in master worker fuse; do
        k get pods -l "role=goosefs-$role" -o "jsonpath={.items[*]$1}{'\n'}"
    done | xargs
}

case_pod_values() {
    clean_slate
    check "pod values: the controller has them" controllers_with --set runtime.seLinuxType=spc_t --set runtime.priorityClassName=fluid-controller
    dataset hbase hbase/stable/ "" >/dev/null
    runtime hbase 1 SSD /mnt/disk1 1Gi >/dev/null
    check "pod values: the Dataset is Bound" eventually 180 phase_of hbase Bound
    check "pod values: a pod reads every byte" eval 'start_reader 1 && verify_node 1'
    check "pod values: master, worker and client have the SELinux type" \
        same "spc_t spc_t spc_t" "$(of_roles '.spec.containers[0].securityContext.seLinuxOptions.type')"
    check "pod values: master and worker have the priority, and the client its own" \
        same "800000000 800000000 700000000" "$(of_roles .spec.priority)"
    check "pod values: journals are safe from Argo CD's pruning" \
        eval "k get pvc journal-hbase-master-0 -o yaml | grep 'argocd.argoproj.io/sync-options: .*Prune=false'"
    check "pod values: nothing is left" clean_slate
    check "pod values: the controller has the defaults again" controllers_with
}
