# A data set of the previous release's `goosefs up` is upgraded as docs/upgrades.md says, under
# readers and writers.
# shellcheck shell=bash

. test/upgrade/load.sh

OLD=$(release_programs "$PREVIOUS_RELEASE")
export GOOSEFS_STATE_DIR=$STATE/up
export GOOSEFS_CONF_DIR=$STATE/up/hbase/goosefs/default/hbase/conf
TARGET=$STATE/data

cat >"$STATE/objects.yaml" <<YAML
apiVersion: data.fluid.io/v1alpha1
kind: Dataset
metadata: {name: hbase}
spec:
  accessModes: [ReadWriteMany]
  mounts:
    - {name: hbase, mountPoint: "$WEB/", readOnly: true}
    - {name: local, mountPoint: "file://$STATE/local", readOnly: false}
---
apiVersion: data.fluid.io/v1alpha1
kind: GooseFSRuntime
metadata: {name: hbase}
spec:
  replicas: 2
  master: {replicas: 3}
  tieredstore:
    levels: [{mediumtype: HDD, path: $STATE/disk, quota: 1G}]
YAML

up() {
    timeout 180 goosefs up --detach -f "$STATE/objects.yaml" --mount "$TARGET"
}

# runs_today NAME: that process of the data set is one of today's programs.
runs_today() {
    local exe
    exe=$(readlink "/proc/$(process_pid "$1")/exe") && [ "${exe%/*}" = "$(realpath "$BIN")" ]
}

mkdir "$STATE/local" "$STATE/disk" "$TARGET"
web_tree "$STATE/web"
start_origin
install_programs "$OLD"
up
start_readers
start_writers "$TARGET/local" "$TARGET/local"
step true

install_programs "$BIN"
expect "the step that is left" grep -F "run the newer 'goosefs up' again" <(goosefs ps)
expect_refusal "is up already" goosefs up --detach -f "$STATE/objects.yaml" --mount "$STATE/elsewhere"
step up
processes=$(goosefs ps | awk '$3 ~ /^[0-9]+$/ { print $1 }')
expect "supervisor, keeper, client, three masters and two workers" test "$(wc -w <<<"$processes")" = 8
for name in $processes; do
    wait_for 60 "today's program as $name" runs_today "$name"
done
expect_refusal "is up already" goosefs up --detach -f "$STATE/objects.yaml" --mount "$TARGET"
step true

stop_load
expect_written "$TARGET/local"
goosefs down --volumes
