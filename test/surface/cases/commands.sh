# Every command of fluid-controller for one machine. Up to "only today", release 119fcce4 passes, too.
# shellcheck shell=bash

# prints PATTERN ARGUMENT...: fluid-controller succeeds, and a line of its output matches.
prints() {
    fluid-controller "${@:2}" >"$STATE/output" 2>&1 && grep -qE -- "$1" "$STATE/output"
}

says() {
    prints "$@" || fail "fluid-controller ${*:2}: no '$1' in: $(cat "$STATE/output")"
}

# The same for a status, which lags on a busy machine.
shows() {
    (wait_for 60 "'$1'" prints "$@") || says "$@"
}

refuses() {
    refuse fluid-controller "${@:2}"
    expect_text "$STATE/output" "$1"
}

# has_json PYTHON-CONDITION ARGUMENT...: `o` is what `get -o json` prints.
has_json() {
    fluid-controller get -o json "${@:2}" |
        python3 -c "import json, sys; o = json.load(sys.stdin); assert $1, o"
}

mkdir -p "$ORIGIN/data/sub"
noise 1 4096 >"$ORIGIN/data/a"
noise 2 4096 >"$ORIGIN/data/sub/b"
start_web "$ORIGIN" "$STATE/web"
dataset "http://127.0.0.1:$WEB_PORT/data/"
runtime hbase 1 1
refuses "cannot reach the instance" get pods --state-dir "$STATE/node"
start_platform

say "apply and create"
says "No resources found in default namespace" get pods
echo 'kind: [' >"$STATE/bad.yaml"
refuses "$STATE/bad.yaml:" apply -f "$STATE/dataset.yaml" -f "$STATE/bad.yaml"
refuses 'dataset.data.fluid.io "hbase" not found' get dataset hbase
says '^dataset.data.fluid.io/hbase created$' create -f - <"$STATE/dataset.yaml"
refuses 'datasets.data.fluid.io "hbase" already exists' create -f "$STATE/dataset.yaml"
says '^dataset.data.fluid.io/hbase unchanged$' apply -f "$STATE/dataset.yaml"
says '^dataset.data.fluid.io/hbase condition met$' wait --for=phase=NotBound ds hbase
refuses "timed out waiting for phase=Bound" wait --for=phase=Bound dataset/hbase --timeout=300ms
refuses "--for must be" wait --for=ever dataset/hbase
says '^goosefsruntime.data.fluid.io/hbase created$' apply -f "$STATE/runtime.yaml"
says created apply -nother -f "$STATE/dataset.yaml" -f "$STATE/runtime.yaml"
for object in dataset/hbase goose/hbase pod/hbase-master-0 pvc/hbase; do
    says "condition met" wait --for=condition=Ready "$object" --timeout=90s
done
says "condition met" wait '--for=jsonpath={.status.phase}=Bound' -n other dataset/hbase --timeout=90s

say "get"
shows '^hbase +8.00KiB +0.00B +[0-9.]+GiB +0.0% +Bound +goosefs://\S+ +2 ' get ds -owide
shows '^NAME +UFS TOTAL SIZE +CACHED +CACHE CAPACITY +CACHED PERCENTAGE +PHASE +AGE$' get datasets.data.fluid.io
shows '^hbase +1 +1 +Ready +1 +1 +Ready +1 +1 +Ready +[0-9]' get goosefsruntime -o wide
shows '^hbase-master-0 +1/1 +Running +0 +\S+ +127\.\S+ +\S+ +[1-9][0-9]*$' get po -o wide
shows '^other +hbase-worker-\S{5} ' get pods -A
shows '^csi-nodeplugin-fluid-\S+ +./. +Running' get pods -n fluid-system
shows '^\S+ +Ready +<none>' get nodes
shows '^default-hbase +100Pi +ROX +Retain +Bound +default/hbase +fluid ' get pv
shows '^hbase +Bound +default-hbase +100Pi +ROX +fluid ' get pvc
shows 'Normal +Succeed +dataset/hbase +Bound to runtime default/hbase' get events
if grep RuntimeMountUfsFailed "$STATE/output"; then
    fail "a start without trouble has a warning about the origin"
fi
wait_for 60 "the JSON" has_json 'o["status"]["fileNum"] == "2" and o["spec"]["mounts"][0]["name"] == "hbase"' dataset/hbase
wait_for 60 "the JSON" has_json 'o["items"][0]["status"]["workerNumberReady"] == 1' goosefsruntimes
wait_for 60 "the JSON" has_json 'o["status"]["containerStatuses"][0]["name"] == "goosefs-master"' pod hbase-master-0
wait_for 60 "the JSON" has_json "o['spec']['csi']['volumeAttributes']['fluid_path'].startswith('$STATE/runtime-mnt/')" pv default-hbase
refuses "there is no resource 'secrets'" get secrets

say "exec and logs"
says '^hbase-master-0$' exec -it hbase-master-0 -- goosefs getConf goosefs.master.hostname
says '/hbase/sub' exec pod/hbase-master-0 -- goosefs fs ls /hbase
status=0
fluid-controller exec hbase-master-0 -- sh -c 'exit 7' || status=$?
expect "the command's exit status" test "$status" = 7
refuses 'pods "nobody" not found' exec nobody -- true
says INFO logs hbase-master-0 -c goosefs-master
refuses "no container 'other'" logs hbase-master-0 -c other
fluid-controller logs --follow hbase-master-0 >"$STATE/followed" &
follower=$!
wait_for 30 "the followed log" grep -q INFO "$STATE/followed"
expect "logs --follow goes on" kill "$follower"

say "changes, and a killed controller, under an open file"
mount_volume
exec 7<"$TARGET/hbase/a"
master=$(pod_pid hbase-master-0)
runtime hbase 3 1
refuses "spec.master.replicas" apply -f "$STATE/runtime.yaml"
runtime hbase 1 2
says '^goosefsruntime.data.fluid.io/hbase configured$' apply -f "$STATE/runtime.yaml"
shows '^hbase +1 +1 +Ready +2 +2 +Ready +1 +1 +Ready ' get goose -o wide
kill -KILL "$CONTROLLER_PID"
wait "$CONTROLLER_PID" || true
start_platform 7<&-
expect "Bound again" bound
expect "the same master" test "$(pod_pid hbase-master-0)" = "$master"
expect "the open file" cmp - "$ORIGIN/data/a" <&7
exec 7<&-

say "delete"
refuses "only datasets and goosefsruntimes" delete pod hbase-master-0
says '^goosefsruntime.data.fluid.io "hbase" deleted$' delete -n other goosefsruntime hbase --timeout=90s
says ' NotBound ' get dataset -n other
says '^dataset.data.fluid.io "hbase" deleted$' delete -n other -f "$STATE/dataset.yaml" --timeout=90s
refuses 'datasets.data.fluid.io "hbase" not found' delete -n other dataset/hbase

say "an origin that is missing"
(dataset "http://127.0.0.1:$WEB_PORT/missing/" lost && runtime lost 1 1)
says created apply -f "$STATE/dataset.yaml" -f "$STATE/runtime.yaml"
shows 'Warning +RuntimeMountUfsFailed +dataset/lost .*404' get events lost
says deleted delete dataset lost --timeout=90s
dataset "http://127.0.0.1:$WEB_PORT/data/"

say "a deletion waits for the volume's last user"
is_being_deleted() {
    fluid-controller delete dataset/hbase --timeout=1s || true
    ! fluid-controller apply -f "$STATE/dataset.yaml" 2>"$STATE/output" && grep -q "is being deleted" "$STATE/output"
}
wait_for 60 "the deletion to begin" is_being_deleted
expect "a published volume stays" cmp "$TARGET/hbase/sub/b" "$ORIGIN/data/sub/b"
unmount_volume
says "condition met" wait --for=delete dataset/hbase --timeout=90s
says "No resources found" get goosefsruntimes -A
expect "no journals and caches" test -z "$(ls -A "$STATE/node/up")"

say "only today: a written file that the origin lacks is not deleted"
stop_platform
mkdir "$STATE/writable"
dataset "local://$STATE/writable"
echo '  accessModes: [ReadWriteMany]' >>"$STATE/dataset.yaml"
runtime hbase 1 1
echo '  properties: {goosefs.user.file.writetype.default: MUST_CACHE}' >>"$STATE/runtime.yaml"
fluid-controller run --state-dir="$STATE/node" --mount-root="$STATE/runtime-mnt" --kubelet-root="$(kubelet_root)" \
    --bin-dir="$BIN" -f "$STATE/dataset.yaml" -f "$STATE/runtime.yaml" 2>"$STATE/fluid-controller.log" &
CONTROLLER_PID=$!
expect "Bound by run -f" bound
only_copy=$STATE/runtime-mnt/goosefs/default/hbase/goosefs-fuse/hbase/checkpoint
echo precious >"$only_copy"
refuses "not deleted" delete dataset/hbase --timeout=120s
expect "still Bound" bound
expect "the only copy" grep -q precious "$only_copy"
