# dataset-controller may list Datasets, but not watch them.
# shellcheck shell=bash

# An open watch outlives the right to it, so the controller restarts.
revoke_watch() {
    k patch clusterrole fluid-dataset-controller --type json -p '[
        {"op": "test", "path": "/rules/0/resources", "value": ["datasets"]},
        {"op": "replace", "path": "/rules/0/verbs", "value": ["list", "patch"]}]' &&
        k delete pod -n fluid-system -l app=dataset-controller --timeout=120s
}

dataset_controller_logs() {
    k logs -n fluid-system deployment/dataset-controller | grep -E -- "$1"
}

# dataset_has_event REASON PATTERN
dataset_has_event() {
    k get events --field-selector "involvedObject.kind=Dataset,reason=$1" -o 'jsonpath={.items[*].message}' | grep -E -- "$2"
}

# The API server does not count refused requests, but a list follows each refused watch.
dataset_lists() {
    k get --raw /metrics | awk '/^apiserver_request_total/ && /resource="datasets"/ && /scope="cluster"/ && /verb="LIST"/ {n += $NF}
        END {print n + 0}'
}

dataset_lists_exceed() {
    [ "$(dataset_lists)" -gt "$1" ]
}

# The event comes 2 s after the first refusal or later. By then pauses have doubled to about a second, and they go on to 5 to 10 s.
# Without a back-off, five lists take about one second.
lists_are_seldom() {
    local began before
    began=$(now_ms)
    before=$(dataset_lists) && eventually 240 dataset_lists_exceed $((before + 4)) || return 1
    echo "$(($(dataset_lists) - before)) lists in $(($(now_ms) - began)) ms"
    [ $(($(now_ms) - began)) -ge 5000 ]
}

case_refused_watch() {
    clean_slate
    check "refused watch: the verb is revoked" revoke_watch
    dataset hbase hbase/stable/ "" >/dev/null
    check "refused watch: the controller logs it" eventually 120 dataset_controller_logs 'list or watch failed.*cannot watch'
    check "refused watch: the Dataset says why" eventually 120 dataset_has_event WatchRefused 'dataset-controller.* cannot watch resource'
    check "refused watch: the controller backs off" lists_are_seldom
    check "refused watch: lists still show it the Dataset" eventually 60 phase_of hbase NotBound
    k apply -f deploy/manifests/10-rbac.yaml >/dev/null
    check "refused watch: with the verb it watches again" eventually 120 dataset_controller_logs 'watching again'
    check "refused watch: nothing is left" clean_slate
}
