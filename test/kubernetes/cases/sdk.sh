# GooseFS's own client for Python in a pod, set up as docs/clients.md says, beside a pod that mounts the claim.
# shellcheck shell=bash

# start_python PYTHON: the image has none, so the pod gets that of the machine.
start_python() {
    local dir source n=0 mounts='' volumes='' prefix
    prefix=$("$1" -c 'import sys; print(sys.base_prefix)')
    for dir in /usr "${1%/bin/python}" "$prefix" "$PWD/test/clients"; do
        [ $n = 0 ] || [[ $dir != /usr && $dir != /usr/* ]] || continue
        n=$((n + 1))
        source=$dir
        # The nodes have directories of their own in some places where Python is installed, such as /opt.
        if [ "$dir" = "$prefix" ]; then
            source=$WORK/python
            cp -aT "$prefix/" "$source" || return 1
        fi
        mounts+="{name: v$n, mountPath: \"$dir\", readOnly: true},"
        volumes+="{name: v$n, hostPath: {path: \"$source\"}},"
    done
    k apply -f - <<YAML && k wait --for=condition=Ready pod/python --timeout=120s
apiVersion: v1
kind: Pod
metadata: {name: python, labels: {test: python}}
spec:
  nodeName: node3
  terminationGracePeriodSeconds: 1
  containers:
    - name: python
      image: goosefs.local/goosefs:latest
      imagePullPolicy: Never
      command: [sleep, infinity]
      env:
        - {name: GOOSEFS_MASTER_ADDR, value: "writes-master-0.default:26000,writes-master-1.default:26000,writes-master-2.default:26000"}
      volumeMounts: [{name: token, mountPath: /run/secrets/sdk}, $mounts]
  volumes: [{name: token, secret: {secretName: writes-sdk}}, $volumes]
YAML
}

# by_python USER read|write PATH: the bytes are on stdout or stdin.
by_python() {
    in_pod python "GOOSEFS_AUTH_USERNAME=$1 timeout 60 $PYTHON $PWD/test/clients/files.py $2 $3"
}

# shellcheck disable=SC2016  # for the pod's shell
WITH_TOKEN='me:$(cat /run/secrets/sdk/token)'

python_writes() {
    noise "$1" $((5 << 20)) | by_python "$WITH_TOKEN" write "/from-python-$1" &&
        in_pod writer-1 "cat /data/from-python-$1" | cmp - <(noise "$1" $((5 << 20)))
}

python_reads() {
    noise 3 $((5 << 20)) | in_pod writer-1 'cat >/data/from-mount' &&
        by_python "$WITH_TOKEN" read /from-mount | cmp - <(noise 3 $((5 << 20)))
}

python_is_refused() {
    local said
    ! said=$(by_python me read /from-mount 2>&1) && grep PermissionDenied <<<"$said" &&
        ! said=$(echo no | by_python me write /from-stranger 2>&1) && grep PermissionDenied <<<"$said" &&
        in_pod writer-1 '[ ! -e /data/from-stranger ]'
}

case_sdk() {
    clean_slate
    start_buckets || return 1
    PYTHON=$(clients_python) || return 1
    rm -rf "$WORK/www/${WRITES[0]}"
    mkdir -p "$WORK/www/${WRITES[0]}"
    new_key writer >/dev/null
    k delete secret writes-sdk --ignore-not-found >/dev/null
    k create secret generic writes-sdk --from-literal=token="$(openssl rand -hex 16)" >/dev/null
    writable_dataset ReadWriteMany '  properties: {goosefs.sdk.enabled: "true"}' >/dev/null
    check "sdk: the Dataset is Bound" eventually 120 phase_of writes Bound
    check "sdk: a pod mounts it" start_writer writer-1 node1
    check "sdk: all workers are there" eventually 120 writes_ready
    check "sdk: a pod with Python starts" start_python "$PYTHON"
    check "sdk: what it writes with the token is in the mount" python_writes 1
    check "sdk: what the mount has written, it reads with the token" python_reads
    check "sdk: it can't read or write without the token" python_is_refused
    check "sdk: the leader's pod is deleted" delete_writes_leader
    check "sdk: ... and it writes again" python_writes 2
    check "sdk: the bucket gets it" eventually 60 eval "cmp $WORK/www/${WRITES[0]}/from-python-2 <(noise 2 $((5 << 20)))"
}
