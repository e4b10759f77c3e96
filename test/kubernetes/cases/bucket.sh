# A data set in a bucket whose access key is in a Secret: what is wrong is said, and another key needs no restart.
# shellcheck shell=bash

BUCKETS=http://10.99.0.1:9000

# start_buckets: every directory below the origin's is a bucket. 1 when there is no program for it.
start_buckets() {
    local program
    program=$(store_program) || return 1
    if ! kill -0 "$(cat "$WORK/store.pid" 2>/dev/null)" 2>/dev/null; then
        mkdir -p "$WORK/keys"
        ROOT_ACCESS_KEY=$STORE_KEY ROOT_SECRET_KEY=$STORE_SECRET "$LAB" control setsid bash -c \
            'echo $$ >"$1"; exec "$2" --keep-alive --port "$3" --iam-dir "$4" --iam-cache-disable posix "$5"' \
            - "$WORK/store.pid" "$program" "${BUCKETS#http://}" "$WORK/keys" "$WORK/www" >"$WORK/store.log" 2>&1 &
    fi
    eventually 30 buckets list-buckets >/dev/null 2>&1
}

buckets() {
    ADMIN_ACCESS_KEY_ID=$STORE_KEY ADMIN_SECRET_ACCESS_KEY=$STORE_SECRET ADMIN_ENDPOINT_URL=$BUCKETS \
        "$LAB" control "$(store_program)" admin "$@"
}

# new_key NAME: the store takes it, and the Secret has it.
new_key() {
    buckets delete-user -a "$1" >/dev/null 2>&1 || true
    buckets create-user -a "$1" -s "secret-of-$1" -r admin || return 1
    k apply -f - <<YAML
apiVersion: v1
kind: Secret
metadata: {name: bucket}
stringData: {id: $1, secret: secret-of-$1}
YAML
}

# bucket_dataset URL [PROPERTY]: the access key's id is given as PROPERTY.
bucket_dataset() {
    k apply -f - <<YAML
apiVersion: data.fluid.io/v1alpha1
kind: Dataset
metadata: {name: hbase}
spec:
  mounts:
    - mountPoint: $1
      name: hbase
      options: {fs.s3a.endpoint: "$BUCKETS"}
      encryptOptions:
        - {name: ${2:-fs.s3a.access.key}, valueFrom: {secretKeyRef: {name: bucket, key: id}}}
        - {name: fs.s3a.secret.key, valueFrom: {secretKeyRef: {name: bucket, key: secret}}}
YAML
}

# dataset_says TEXT [CONDITION]: in its condition (Ready), as `kubectl describe dataset` shows it.
dataset_says() {
    local message
    message=$(k get dataset hbase -o 'jsonpath={.status.conditions[?(@.type=="'"${2:-Ready}"'")].message}')
    echo "$message"
    grep -qF -- "$1" <<<"$message"
}

key_is() {
    local pod
    for pod in $(k get pods -l 'release=hbase,role in (goosefs-master, goosefs-worker)' -o name); do
        [ "$(k exec "$pod" -- cat /etc/fluid/secrets/bucket/id)" = "$1" ] || return 1
    done
}

pods_as_they_are() {
    k get pods -l release=hbase --no-headers | awk '{print $1, $4}'
}

worker_says() {
    k logs -l release=hbase,role=goosefs-worker --tail=-1 | grep -F -- "$1"
}

case_bucket() {
    local url=s3://apache/hbase/stable/ pods
    clean_slate
    start_buckets || return 1
    k delete secret bucket --ignore-not-found >/dev/null
    bucket_dataset "$url" fs.s3a.acces.key >/dev/null
    runtime hbase 1 SSD /mnt/disk1 16Mi >/dev/null # less than there is: reading again asks the bucket again
    check "bucket: the Dataset names a missing Secret" eventually 60 dataset_says 'secret "bucket" not found'
    new_key first >/dev/null
    check "bucket: ... a misspelt property" eventually 90 dataset_says "did you mean fs.s3a.access.key?"
    bucket_dataset s3://apach/hbase/stable/ >/dev/null
    check "bucket: ... a wrong bucket" eventually 60 dataset_says "there is no such bucket"
    bucket_dataset "$url" >/dev/null
    check "bucket: corrected, it is Bound" eventually 90 phase_of hbase Bound
    check "bucket: a pod mounts the claim" start_reader 1
    check "bucket: every byte is the bucket's" verify_node 1

    start_loop 1
    pods=$(pods_as_they_are)
    new_key second >/dev/null
    check "bucket: another key reaches masters and workers" eventually 180 key_is second
    buckets delete-user -a first >/dev/null
    check "bucket: the pod reads on after the old key is gone" two_rounds 1
    check "bucket: no read has failed" no_errors 1
    check "bucket: masters list the bucket" k exec hbase-master-0 -- goosefs fs loadMetadata -R -F /hbase
    check "bucket: no pod was restarted" same "$pods" "$(pods_as_they_are)"
    buckets delete-user -a second >/dev/null
    check "bucket: a worker says that a key is refused" eventually 30 worker_says "check its id"
    check "bucket: so does the Dataset" eventually 60 dataset_says "only cached data can be read" OriginsAvailable
}
