# The errno values that programs expect cause no warning and no error count in clients, masters and workers. A failure does.
# shellcheck shell=bash

. script/lib/writable.sh

mkdir -p "$ORIGIN"/{a,b,c} "$STATE/up"
head -c 8M /dev/urandom >"$ORIGIN/a/large"
cat >"$STATE/dataset.yaml" <<YAML
apiVersion: data.fluid.io/v1alpha1
kind: Dataset
metadata: {name: up}
spec:
  accessModes: [ReadWriteMany]
  mounts:
    - {mountPoint: "file://$ORIGIN/a", name: a}
    - {mountPoint: "file://$ORIGIN/b", name: b}
    - {mountPoint: "file://$ORIGIN/c", name: c, readOnly: true}
YAML
runtime up 1 1
sed -i 's/quota: 2G/quota: 64Mi/' "$STATE/runtime.yaml"
expect "a dataset that can be written" up_data_set --mount "$STATE/up"
mount_twice

property() { sed -n "s/^goosefs.$1.$2=//p" "$STATE"/node/up/run/up-"$1"-*.properties; }
# Counters that are not 0. Heartbeats and leases are left out: no program causes them.
errors() {
    local kind
    for kind in master worker; do
        curl -fsS "http://$(property $kind web.bind.host):$(property $kind web.port)/metrics" >"$STATE/$kind.txt"
    done
    grep -hE '^goosefs_(fuse_op|worker_request|rpc_server)_errors_total' "$STATE"/{master,worker}.txt "$STATE"/{first,second}/.goosefs.stat |
        grep -vE 'WorkerMaster|/Lease"| 0$' || true
}
warnings() {
    grep -hE ' (WARN|ERROR) ' "$STATE"/{first,second}.log "$STATE"/node/up/log/up-*.log || true
}

errors >"$STATE/errors.txt"
warnings >"$STATE/warnings.txt"
expect "the errno values" timeout 300 python3 -B test/e2e/ordinary_errors.py "$STATE/first" "$STATE/second"
expect "a copy with all attributes" cp -a "$ORIGIN/a/large" test/e2e/cases "$STATE/first/b/"
expect "a file that is not cached" cmp "$ORIGIN/a/large" "$STATE/second/a/large"
expect "a file that is not uploaded" cmp "$ORIGIN/a/large" "$STATE/second/b/large"
expect "an edit of a cached file" sh -c "touch '$STATE/first/a/large' && echo more >>'$STATE/first/a/large'"
errors >"$STATE/errors-now.txt"
expect "no error count" diff "$STATE/errors.txt" "$STATE/errors-now.txt"
expect "the time of closes" grep -qE '^goosefs_fuse_op_seconds_count\{op="flush"\} [1-9]' "$STATE/first/.goosefs.stat"
expect "no warning" diff "$STATE/warnings.txt" <(warnings)

python3 -c 'import os, sys; os.setxattr(sys.argv[1], "user.goosefs.writetype", b"MUST_CACHE")' "$STATE/second/a"
refuse dd if=/dev/zero of="$STATE/second/a/too-large" bs=1M count=100
errors >"$STATE/errors.txt"
expect_text "$STATE/errors.txt" 'goosefs_fuse_op_errors_total{op="write"}'
expect_text "$STATE/errors.txt" goosefs_worker_request_errors_total
expect_text "$STATE/second.log" "operation failed op=WRITE"
