# A tenant's namespace under Pod Security `restricted` and a quota, and the workloads that cases run there.
# shellcheck shell=bash

TEAM=team
TEAM_BUCKET=team

team() {
    k -n $TEAM "$@"
}

enforce_level() {
    k label --overwrite namespace $TEAM "pod-security.kubernetes.io/enforce=$1"
}

# create_team LEVEL
create_team() {
    start_buckets || return 1
    new_key team >/dev/null
    rm -rf "${WORK:?}/www/$TEAM_BUCKET"
    REPORTS_FROM=$(($(wc -l <"$WORK/www.log") + 1))
    k delete namespace $TEAM --ignore-not-found --timeout=120s
    k create namespace $TEAM
    enforce_level "$1"
    team create quota quota --hard=requests.cpu=2,requests.memory=4Gi,limits.cpu=32,limits.memory=32Gi,requests.storage=20Gi
    team create secret generic bucket --from-literal=id=team --from-literal=secret=secret-of-team
    eventually 60 team get serviceaccount default
}

# team_dataset NAME MASTERS: a writable directory of the bucket, with files to verify in `input`.
team_dataset() {
    local dir=$WORK/www/$TEAM_BUCKET/$1 n
    mkdir -p "$dir/input"
    for n in 1 2 3; do
        noise "$n" $((n << 20)) >"$dir/input/$n"
    done
    (cd "$dir/input" && sha256sum 1 2 3) >"$dir/sums"
    team apply -f - <<YAML
apiVersion: data.fluid.io/v1alpha1
kind: Dataset
metadata: {name: $1}
spec:
  accessModes: [ReadWriteMany]
  placement: Shared
  mounts:
    - mountPoint: s3://$TEAM_BUCKET/$1/
      path: /
      options: {fs.s3a.endpoint: "$BUCKETS"}
      encryptOptions:
        - {name: fs.s3a.access.key, valueFrom: {secretKeyRef: {name: bucket, key: id}}}
        - {name: fs.s3a.secret.key, valueFrom: {secretKeyRef: {name: bucket, key: secret}}}
---
apiVersion: data.fluid.io/v1alpha1
kind: GooseFSRuntime
metadata: {name: $1}
spec:
  replicas: 2
  master: {replicas: $2}
  tieredstore:
    levels: [{mediumtype: SSD, path: /mnt/disk1, quota: 1Gi}]
YAML
}

team_bound() {
    team wait --for=jsonpath='{.status.phase}'=Bound dataset --all --timeout=240s
}

# ---- workloads ----
# They report to the origin's web server, whose log outlives pods and nodes.

# shellcheck disable=SC2016 # expanded in the pod
VERIFY='
while [ -z "$stop" ]; do
    for n in 1 2 3; do
        got=$(dd if=input/$n iflag=direct bs=1M status=none | sha256sum) && grep -qx "${got%% *}  $n" sums || report error/read-$n
    done
    report round
    sleep 1
done'

# The last checkpoint is written after SIGTERM.
# shellcheck disable=SC2016
CHECKPOINT='
save() {
    name=$HOSTNAME-$((++n))
    head -c 300000 /dev/urandom >/tmp/next
    if dd if=/tmp/next of=$name.tmp conv=fsync status=none && mv $name.tmp $name; then
        report "$1/$name/$(sha256sum </tmp/next | head -c 64)"
    else
        report error/$name
    fi
}
while [ -z "$stop" ]; do
    save saved
    sleep 2
done
sleep 3
save saved-last'

# workload NAME DATASET REPLICAS SCRIPT: a Deployment that `restricted` admits, with at most one pod on a node.
workload() {
    team apply -f - <<YAML
apiVersion: apps/v1
kind: Deployment
metadata: {name: $1-$2}
spec:
  replicas: $3
  selector: {matchLabels: {workload: $1-$2}}
  template:
    metadata: {labels: {workload: $1-$2}}
    spec:
      terminationGracePeriodSeconds: 120
      securityContext: {runAsNonRoot: true, runAsUser: 1000, seccompProfile: {type: RuntimeDefault}}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - {labelSelector: {matchLabels: {workload: $1-$2}}, topologyKey: kubernetes.io/hostname}
      containers:
        - name: main
          image: goosefs.local/goosefs:latest
          imagePullPolicy: Never
          workingDir: /data
          command:
            - bash
            - -c
            - |
              set -o pipefail
              trap stop=1 TERM
              report() { curl -s -o /dev/null --retry 10 --retry-all-errors "$ORIGIN/report/$2/\$1"; }
$(sed 's/[$](/$&/g; s/^/              /' <<<"$4")
          resources: {requests: {cpu: 10m, memory: 16Mi}, limits: {cpu: 1, memory: 128Mi}}
          securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
          volumeMounts: [{name: data, mountPath: /data}]
      volumes: [{name: data, persistentVolumeClaim: {claimName: $2}}]
YAML
}

workloads_run() {
    local name
    for name in $(team get deployment -o name); do
        team rollout status "$name" --timeout=300s || return 1
    done
}

# reports DATASET KIND: what follows the kind, one report a line.
reports() {
    tail -n "+$REPORTS_FROM" "$WORK/www.log" | sed -nE "s|.*\"GET /report/$1/$2/?([^ ]*) HTTP.*|\1|p"
}

reports_at_least() {
    [ "$(reports "$1" "$2" | wc -l)" -ge "$3" ]
}

# work_goes_on DATASET...: more rounds and checkpoints, no error so far, and no container was restarted.
work_goes_on() {
    local name kind
    for name in "$@"; do
        for kind in round saved; do
            eventually 180 reports_at_least "$name" $kind $(($(reports "$name" $kind | wc -l) + 3)) ||
                { echo "$name: no further report '$kind'"; return 1; }
        done
        same "" "$(reports "$name" error)" || return 1
    done
    same "" "$(team get pods -l workload -o 'jsonpath={.items[*].status.containerStatuses[*].restartCount}' | tr -d '0 ')"
}

bucket_has_checkpoints() {
    reports "$1" 'saved[-a-z]*' | awk -F/ '{print $2 "  " $1}' | (cd "$WORK/www/$TEAM_BUCKET/$1" && sha256sum -c --quiet --strict)
}

# finish_work DATASET...: every acknowledged checkpoint reaches the bucket.
finish_work() {
    local name
    team delete deployment --all --cascade=foreground --timeout=180s
    for name in "$@"; do
        same "" "$(reports "$name" error)" || return 1
        eventually 120 bucket_has_checkpoints "$name" >/dev/null 2>&1 || bucket_has_checkpoints "$name" || return 1
    done
}

team_left_nothing() {
    local n
    clean_slate || return 1
    same "" "$(k get secret -n fluid-system -o name | grep -F ".$TEAM.")" || return 1
    for n in 1 2 3; do
        same "" "$("$LAB" node $n find /mnt /var/lib /runtime-mnt -path "*/$TEAM/*/*" ! -path '/var/lib/kubelet/*' ! -path '/var/lib/containerd/*' -prune -print)" || return 1
    done
}

# ---- a namespace that becomes restricted ----

# The API server warns of existing pods that violate a level which is about to change.
pods_pass_restricted() {
    ! k label --overwrite --dry-run=server namespace $TEAM pod-security.kubernetes.io/enforce-version=v1.30 2>&1 | grep Warning
}

is_converted() {
    pods_pass_restricted && [ "$(team get pods -l app=goosefs --no-headers | grep -c '1/1 *Running')" = 3 ] &&
        [ "$(team get goosefsruntime late -o 'jsonpath={.status.masterPhase} {.status.workerPhase} {.status.fusePhase}')" = "Ready Ready Ready" ]
}

become_restricted() {
    enforce_level restricted
    ! pods_pass_restricted || return 1
    team delete "$(team get pods -l role=goosefs-worker -o name | head -n 1)"
    eventually 300 is_converted || { k get pods -A -o wide; return 1; }
}

# A claim that a group may write, as fsGroup makes one of a storage class.
team_backup_claim() {
    "$LAB" node 2 install -d -m 2770 -g 64532 /srv/team-backups
    team apply -f - <<YAML
apiVersion: v1
kind: PersistentVolume
metadata: {name: team-backups}
spec:
  capacity: {storage: 1Gi}
  accessModes: [ReadWriteOnce]
  storageClassName: team-backups
  hostPath: {path: /srv/team-backups}
  nodeAffinity:
    required:
      nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [node2]}]}]
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: backups}
spec: {accessModes: [ReadWriteOnce], storageClassName: team-backups, resources: {requests: {storage: 1Gi}}}
YAML
}

operations_complete() {
    local status=0
    k apply -f deploy/manifests/50-dataprocess.yaml
    team_backup_claim
    team apply -f - <<YAML
apiVersion: data.fluid.io/v1alpha1
kind: DataLoad
metadata: {name: load}
spec: {dataset: {name: late}}
---
apiVersion: data.fluid.io/v1alpha1
kind: DataProcess
metadata: {name: process}
spec:
  dataset: {name: late, mountPath: /data}
  processor:
    script: {image: goosefs.local/goosefs, imageTag: latest, imagePullPolicy: Never, command: [bash], source: cd /data/input && sha256sum -c ../sums}
---
apiVersion: data.fluid.io/v1alpha1
kind: DataBackup
metadata: {name: backup}
spec: {dataset: late, backupPath: "pvc://backups/"}
YAML
    team wait --for=jsonpath='{.status.phase}'=Complete dataload/load dataprocess/process databackup/backup --timeout=180s ||
        { team get dataload,dataprocess,databackup -o 'jsonpath={.items[*].status.conditions[*].message}'; status=1; }
    team delete dataload,dataprocess,databackup --all --cascade=foreground
    team delete pvc/backups pv/team-backups
    k delete -f deploy/manifests/50-dataprocess.yaml
    return $status
}

dataset_names_refused_label() {
    team get events --field-selector involvedObject.kind=Dataset,reason=FailedMount -o 'jsonpath={.items[*].message}' |
        grep 'on node node.*cannot .* resource .*nodes'
}

label_refusal_is_explained() {
    local status=0
    k delete clusterrolebinding goosefs-node-plugin
    workload verify late 1 "$VERIFY"
    eventually 240 dataset_names_refused_label || { team get events --field-selector reason=FailedMount; status=1; }
    k apply -f deploy/manifests/40-policies.yaml
    return $status
}

case_restricted() {
    clean_slate
    create_team privileged >/dev/null 2>&1 || return 1
    team_dataset late 1 >/dev/null
    check "restricted: a Dataset is Bound while the namespace is privileged" team_bound
    check "restricted: the Dataset says why a node cannot be labelled" label_refusal_is_explained
    workload checkpoint late 1 "$CHECKPOINT" >/dev/null
    check "restricted: a reader and a writer start" workloads_run
    check "restricted: the namespace becomes restricted, and all its pods follow" become_restricted
    check "restricted: neither has had an error" work_goes_on late
    check "restricted: a DataLoad, a DataProcess and a DataBackup complete" operations_complete
    check "restricted: the bucket has every acknowledged checkpoint" finish_work late
    check "restricted: nothing is left, also on nodes" team_left_nothing
    k delete namespace $TEAM --wait=false >/dev/null
}
