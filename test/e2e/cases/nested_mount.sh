# Operator commands beside dirty data: a mount in a directory of the root's origin, and directories that the origin lacks.
# shellcheck shell=bash
# shellcheck source=test/e2e/mock_bucket.sh
. test/e2e/mock_bucket.sh

export GOOSEFS_CONF_DIR=$STATE/node/data/goosefs/default/data/conf

up_with() { # up_with ROOT_PREFIX [NESTED]
    local options="{fs.s3a.endpoint: '$MOCK', fs.s3a.access.key: testkey, fs.s3a.secret.key: testsecret}"
    cat >"$STATE/objects.yaml" <<YAML
apiVersion: data.fluid.io/v1alpha1
kind: Dataset
metadata: {name: data}
spec:
  accessModes: [ReadWriteMany]
  mounts:
    - {name: root, path: /, mountPoint: "s3://data/$1/", options: $options}
    ${2:+"- {name: nested, path: /parent/nested, mountPoint: 's3://data/nested/', options: $options}"}
---
apiVersion: data.fluid.io/v1alpha1
kind: GooseFSRuntime
metadata: {name: data}
spec:
  replicas: 1
  tieredstore:
    levels: [{mediumtype: HDD, path: $STATE/disk, quota: 256Mi}]
YAML
    timeout 120 goosefs up --detach -f "$STATE/objects.yaml" --mount "$MNT"
}

mkdir "$MNT" "$STATE/disk"
mock '{"objects": {"first/parent/a": {"body": "a"}, "second/parent/b": {"body": "b"},
                   "nested/c": {"body": "c"}, "nested/emptied/old": {"body": "old"}}}'
expect "the root alone" up_with first
expect "a stop" goosefs down
expect "the nested mount" up_with first nested

mock '{"faults": [{"operation": "PutObject", "times": -1, "applied": false, "status": 403}]}'
printf dirty >"$MNT/parent/nested/emptied/new"
mkdir "$MNT/parent/nested/unsaved"
expect "the clean file" test -e "$MNT/parent/nested/emptied/old"
mock '{"objects": {"nested/emptied/old": null}}'
expect "a refresh of directories that the origin lacks" timeout 30 goosefs fs loadMetadata -R -F /parent/nested
expect "the dirty file alone" test "$(ls "$MNT/parent/nested/emptied")" = new

refuse goosefs fs unmount /
expect "the nested mount's name" grep -q "unmount /parent/nested first" "$STATE/output"
refuse goosefs fs unmount /parent/nested
expect "the cause" grep -q "its origin lacks changes" "$STATE/output"

expect "another stop" goosefs down
mock '{"faults": []}'
expect "another origin at the root" up_with second nested
wait_for 60 "the nested mount in the new root" grep -qsx dirty "$MNT/parent/nested/emptied/new"
expect "its object" has_body nested/emptied/new dirty
expect "the new root" test "$(echo "$MNT"/parent/*)" = "$MNT/parent/b $MNT/parent/nested"
expect "an end" goosefs down --volumes
