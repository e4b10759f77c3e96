# A writable data set whose runtime says nothing, in a restricted namespace that is deleted while the bucket is away.
# shellcheck shell=bash

default_team_dataset() {
    mkdir -p "$WORK/www/$TEAM_BUCKET/plain"
    echo old >"$WORK/www/$TEAM_BUCKET/plain/old"
    team apply -f - <<YAML
apiVersion: data.fluid.io/v1alpha1
kind: Dataset
metadata: {name: writes}
spec:
  accessModes: [ReadWriteMany]
  mounts:
    - mountPoint: s3://$TEAM_BUCKET/plain/
      path: /
      options: {fs.s3a.endpoint: "$BUCKETS"}
      encryptOptions:
        - {name: fs.s3a.access.key, valueFrom: {secretKeyRef: {name: bucket, key: id}}}
        - {name: fs.s3a.secret.key, valueFrom: {secretKeyRef: {name: bucket, key: secret}}}
---
apiVersion: data.fluid.io/v1alpha1
kind: GooseFSRuntime
metadata: {name: writes}
spec: {}
YAML
}

has_default_pods() {
    same "3 2 Bound" "$(team get goosefsruntime writes -o 'jsonpath={.status.masterNumberReady} {.status.workerNumberReady}') $(
        team get dataset writes -o 'jsonpath={.status.phase}')"
}

start_team_writer() {
    writer_yaml writer "" false '{runAsUser: 1000, runAsNonRoot: true, seccompProfile: {type: RuntimeDefault}}' |
        sed '/imagePullPolicy/a\      securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}\
      resources: {limits: {cpu: 500m, memory: 128Mi}}' | team apply -f - &&
        team wait --for=condition=Ready pod/writer --timeout=180s
}

namespace_is_held() {
    local said
    said=$(k delete namespace "$TEAM" --wait=false "$@" 2>&1) && return 1
    echo "$said"
    grep -qF "Dataset writes" <<<"$said"
}

# The directory is listed first, so that the write needs nothing of the bucket.
sync_while_away() {
    team exec writer -- ls /data || return 1
    kill -STOP "$(cat "$WORK/store.pid")"
    team exec writer -- bash -ec 'head -c 3000000 /dev/urandom >/tmp/last; dd if=/tmp/last of=/data/last bs=1M conv=fsync'
    team exec writer -- sha256sum /tmp/last | cut -d' ' -f1 >"$WORK/last.sum"
}

# dirty_copies DIRECTORY: the number of that file's copies there, on all nodes.
dirty_copies() {
    local n
    for n in 1 2 3; do
        "$LAB" node $n find "$1/$TEAM" -path '*/written/*' -type f -size +2M 2>/dev/null
    done | wc -l
}

no_node_has_it_mounted() {
    [ -z "$(k get nodes -l "fluid.io/f-$TEAM-writes" -o name)" ]
}

case_namespace() {
    clean_slate
    create_team restricted >/dev/null 2>&1 || return 1
    default_team_dataset >/dev/null
    check "namespace: an empty runtime gets three masters and two workers" eventually 240 has_default_pods
    check "namespace: a pod mounts the data set" start_team_writer
    check "namespace: its deletion is refused" eventually 30 namespace_is_held --dry-run=server
    check "namespace: the pod syncs a file while the bucket is away" sync_while_away
    check "namespace: two disks have it, and no memory" same "2 0" "$(dirty_copies /var/lib/goosefs) $(dirty_copies /dev/shm)"
    check "namespace: the pod ends" team delete pod writer --wait=true
    check "namespace: ... and its mount" eventually 120 no_node_has_it_mounted
    check "namespace: the deletion is still refused" namespace_is_held
    check "namespace: ... and no other one's" eval 'k create namespace bystander && k delete namespace bystander --wait=false'
    kill -CONT "$(cat "$WORK/store.pid")"
    check "namespace: the deletion is accepted once the bucket is back" eventually 180 k delete namespace "$TEAM" --wait=false
    check "namespace: the bucket has the file" same "$(cat "$WORK/last.sum")" "$(sha256sum <"$WORK/www/$TEAM_BUCKET/plain/last" | cut -d' ' -f1)"
    check "namespace: it ends without further help" k wait --for=delete namespace "$TEAM" --timeout=300s
    check "namespace: nothing is left, also on nodes" team_left_nothing
}
