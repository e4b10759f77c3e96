# Flags, output lines and fields of release 119fcce4 that a list of names cannot vouch for.
# shellcheck shell=bash

mkdir -p "$ORIGIN/data/sub"
noise 1 4096 >"$ORIGIN/data/a"
noise 2 4096 >"$ORIGIN/data/sub/b"
start_web "$ORIGIN" "$STATE/web"
dataset "http://127.0.0.1:$WEB_PORT/data/"
runtime hbase 1 1
cat >>"$STATE/runtime.yaml" <<YAML
  properties: {goosefs.security.tls.dir: ""}
  worker: {journal: {volumeType: hostPath}}
YAML
start_platform
fluid-controller apply -f "$STATE/dataset.yaml" -f "$STATE/runtime.yaml"
expect "Bound" bound

say "fs load"
goosefs fs load /hbase >"$STATE/load"
expect "the job's line first" grep -qE '^load-\S+ +complete +2 of 2 files' <(head -n 1 "$STATE/load")
diff <(tail -n +2 "$STATE/load") - <<TEXT
/hbase/a loading
/hbase/sub/b loading
/hbase loaded: 2 files, 8.00KB
TEXT
expect "only the job's line with an option for jobs" test "$(goosefs fs load --refresh /hbase | wc -l)" = 1

say "WorkerInfo.last_heartbeat_ms"
master=$(fluid-controller get pod hbase-master-0 -o wide | awk 'NR == 2 { print $6 }')
has_both_ages() {
    printf '\0\0\0\0\0' | curl -fsS --http2-prior-knowledge -H 'content-type: application/grpc' -H 'te: trailers' \
        --data-binary @- "http://$master:26000/goosefs.v1.WorkerMaster/ListWorkers" | tail -c +6 |
        protoc -I "$SOURCE_DIR/proto" --decode=goosefs.v1.ListWorkersResponse goosefs_master.proto |
        awk '{ age[$1] = $2 } END { exit !(age["heartbeat_age_ms:"] > 0 && age["last_heartbeat_ms:"] == age["heartbeat_age_ms:"]) }'
}
wait_for 30 "the same age under both names" has_both_ages

say "--updatedb-conf"
printf 'PRUNEFS="NFS"\n' >"$STATE/updatedb.conf"
csi-nodeplugin-fluid --nodeid=n --endpoint="unix://$STATE/csi.sock" --no-registrar --state-dir="$STATE/journal" \
    --kubelet-root="$(kubelet_root)" --mount-root="$STATE/web" --keeper-socket="$STATE/keeper.sock" \
    --updatedb-conf="$STATE/updatedb.conf" --prune-fs=fuse.a,fuse.b --prune-path=/mounts 2>"$STATE/plugin.log" &
plugin=$!
wait_for 30 "the plugin" csictl --endpoint="unix://$STATE/csi.sock" identity info
kill "$plugin"
wait "$plugin"
expect_text "$STATE/updatedb.conf" 'PRUNEFS = "NFS fuse.a fuse.b"'
expect_text "$STATE/updatedb.conf" 'PRUNEPATHS = "/mounts"'
