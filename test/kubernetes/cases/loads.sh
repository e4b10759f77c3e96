# A data set is brought into the caches before anybody reads it, and then a pod of the user's runs over it.
# shellcheck shell=bash

# dataload NAME COPIES
dataload() {
    k apply -f - <<YAML
apiVersion: data.fluid.io/v1alpha1
kind: DataLoad
metadata: {name: $1}
spec: {dataset: {name: hbase, namespace: default}, target: [{path: /hbase, replicas: $2}]}
YAML
}

dataprocess() {
    k apply -f - <<YAML
apiVersion: data.fluid.io/v1alpha1
kind: DataProcess
metadata: {name: count}
spec:
  dataset: {name: hbase, namespace: default, mountPath: /data}
  runAfter: {kind: DataLoad, name: twice}
  processor:
    script:
      image: goosefs.local/goosefs
      imageTag: latest
      imagePullPolicy: Never
      command: [bash]
      source: test "\$(find /data/hbase -type f | wc -l)" = $(wc -l <"$WORK/sums")
YAML
}

operation_is() { # operation_is KIND NAME PHASE
    [ "$(k get "$1" "$2" -o jsonpath='{.status.phase}')" = "$3" ]
}

is_cached() {
    [ "$(k get dataset hbase -o jsonpath='{.status.cacheStates.cachedPercentage}')" = 100.0% ]
}

case_loads() {
    clean_slate
    k apply -f deploy/manifests/50-dataprocess.yaml >/dev/null
    k apply -f "$WORK/dataset.yaml" >/dev/null
    runtime hbase 2 SSD /mnt/disk1 2G >/dev/null
    dataload once 1 >/dev/null
    check "loads: a DataLoad waits for its data set and is Complete" eventually 240 operation_is dataload once Complete
    check "loads: ... and all of it is cached" eventually 60 is_cached
    dataload three 3 >/dev/null
    check "loads: more copies than workers mean all workers" eventually 120 operation_is dataload three Complete
    dataload twice 2 >/dev/null
    dataprocess >/dev/null
    k delete "$(k get pods -l release=hbase,role=goosefs-worker -o name | head -n 1)" --wait=false >/dev/null
    check "loads: two copies, while a worker is replaced" eventually 300 operation_is dataload twice Complete
    check "loads: a DataProcess runs after it over all files" eventually 180 operation_is dataprocess count Complete
    k delete dataprocess count >/dev/null
    k delete dataload --all >/dev/null
    k delete --ignore-not-found -f deploy/manifests/50-dataprocess.yaml >/dev/null
}
