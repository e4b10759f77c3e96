# Default objects in a namespace with Pod Security, a ResourceQuota and a LimitRange, under awkward names.
# shellcheck shell=bash

BOUNDED_NS=3d-team
BOUNDED_NAME=a-name-of-fifty-characters-is-the-longest-allowed0

bounded() {
    k -n $BOUNDED_NS "$@"
}

bounded_objects() {
    k create namespace $BOUNDED_NS
    k label namespace $BOUNDED_NS pod-security.kubernetes.io/enforce=baseline
    bounded apply -f - <<YAML
apiVersion: v1
kind: ResourceQuota
metadata: {name: quota}
spec:
  hard: {requests.cpu: 2, requests.memory: 2Gi, limits.cpu: 8, limits.memory: 3Gi, requests.storage: 5Gi}
---
apiVersion: v1
kind: LimitRange
metadata: {name: range}
spec:
  limits: [{type: Container, default: {memory: 128Mi}, max: {memory: 256Mi}}]
---
apiVersion: data.fluid.io/v1alpha1
kind: Dataset
metadata: {name: $BOUNDED_NAME, annotations: {goosefs.data.fluid.io/shared-with: restricted}}
spec:
  mounts: [{mountPoint: "$ORIGIN/bounded/", name: data}]
---
apiVersion: data.fluid.io/v1alpha1
kind: GooseFSRuntime
metadata: {name: $BOUNDED_NAME}
spec: {replicas: 1}
YAML
}

# bounded_says CONDITION TEXT [KIND]
bounded_says() {
    bounded get "${3:-dataset}" $BOUNDED_NAME -o "jsonpath={.status.conditions[?(@.type=='$1')].message}" | grep -F -- "$2"
}

bounded_reads() {
    reader_yaml reader "$(bounded get pod -l role=goosefs-worker -o 'jsonpath={.items[0].spec.nodeName}')" $BOUNDED_NAME |
        sed 's/^      imagePullPolicy: Never/&\n      resources: {limits: {cpu: 500m}}/' | bounded apply -f -
    bounded wait --for=condition=Ready pod/reader --timeout=120s || return 1
    [ "$(bounded exec reader -- bash -c 'sha256sum </data/data/large')" = "$(sha256sum <"$WORK/www/bounded/large")" ]
}

restricted_tenant_reads() {
    k create namespace restricted
    k label namespace restricted pod-security.kubernetes.io/enforce=restricted
    k -n restricted create quota quota --hard=requests.storage=5Gi
    eventually 60 k -n restricted get serviceaccount default || return 1
    k -n restricted apply -f - <<YAML
apiVersion: data.fluid.io/v1alpha1
kind: Dataset
metadata: {name: view}
spec:
  mounts: [{mountPoint: "dataset://$BOUNDED_NS/$BOUNDED_NAME"}]
---
apiVersion: v1
kind: Pod
metadata: {name: reader, labels: {test: reader}}
spec:
  restartPolicy: Never
  securityContext: {runAsNonRoot: true, runAsUser: 1000, seccompProfile: {type: RuntimeDefault}}
  containers:
    - name: reader
      image: goosefs.local/goosefs:latest
      imagePullPolicy: Never
      command: [bash, -c, '[ "\$(cat /data/data/small)" = small ]']
      securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
      volumeMounts: [{name: data, mountPath: /data}]
  volumes: [{name: data, persistentVolumeClaim: {claimName: view}}]
YAML
    k -n restricted wait --for=jsonpath='{.status.phase}'=Succeeded pod/reader --timeout=180s
}

bounded_restarts() {
    bounded get pods -l app=goosefs -o 'jsonpath={.items[*].status.containerStatuses[*].restartCount}'
}

case_quotas() {
    clean_slate
    mkdir -p "$WORK/www/bounded"
    noise 31 $((300 << 20)) >"$WORK/www/bounded/large"
    echo small >"$WORK/www/bounded/small"
    check "quotas: the objects are accepted" bounded_objects
    check "quotas: it is Bound" bounded wait --for=jsonpath='{.status.phase}'=Bound dataset/$BOUNDED_NAME --timeout=180s
    check "quotas: the runtime says that its cache was shrunk" bounded_says FieldsIgnored "leaves 128 MiB" goosefsruntime
    check "quotas: a pod reads more than the worker's memory limit" bounded_reads
    check "quotas: no container was killed" same "0 0" "$(bounded_restarts)"
    check "quotas: a pod of a restricted namespace reads it through a reference" restricted_tenant_reads
    check "quotas: nothing is left" clean_slate
    k delete namespace $BOUNDED_NS restricted --wait=false >/dev/null
    rm -r "$WORK/www/bounded"
}
