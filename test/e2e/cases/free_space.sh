# df counts dirty and pinned bytes as used, and the rest of the cache as available.
# shellcheck shell=bash

mkdir "$ORIGIN" "$STATE/mnt"
cat >"$STATE/dataset.yaml" <<YAML
apiVersion: data.fluid.io/v1alpha1
kind: Dataset
metadata: {name: hbase}
spec:
  accessModes: [ReadWriteMany]
  mounts: [{mountPoint: "file://$ORIGIN", path: /, options: {goosefs.user.file.writetype.default: MUST_CACHE}}]
YAML
runtime hbase 1 2
sed -i 's/quota: 2G/quota: 64Mi/' "$STATE/runtime.yaml"
expect "a dataset that can be written" up_data_set --mount "$STATE/mnt"
export GOOSEFS_CONF_DIR="$STATE/node/hbase/goosefs/default/hbase/conf"

mib() { df --output="$1" -m "$STATE/mnt" | awk 'END { print $1 }'; }
# Headers and logs take a little, too.
available() { [ "$(mib avail)" -le "$1" ] && [ "$(mib avail)" -ge $(($1 - 2)) ]; }

wait_for 30 "two copies of 64 MiB" available 64
expect "the size of one cache" [ "$(mib size)" = 64 ]
head -c 24M /dev/urandom >"$STATE/mnt/one"
head -c 16M /dev/urandom >"$STATE/mnt/two"
wait_for 30 "dirty bytes that count as used" available 24
expect "an upload" timeout 60 goosefs fs persist /
wait_for 60 "clean bytes that count as free" available 64
expect "a pin" goosefs fs pin /two
wait_for 60 "one pinned copy that counts as used" available 56
