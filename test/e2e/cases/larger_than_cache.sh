# A checkpoint of three times the cache is written, synced, patched, read and renamed while its worker and its client are killed.
# It reaches the bucket, and no temporary object stays there. Then it is edited, when only the bucket has it.
# shellcheck shell=bash

program=$(store_program)
. script/lib/writable.sh
. test/e2e/edits.sh

mkdir -p "$ORIGIN/data/hbase" "$STATE/mnt"
echo hello >"$ORIGIN/data/hbase/known"
start_store "$program" "$ORIGIN"
cat >"$STATE/dataset.yaml" <<YAML
apiVersion: data.fluid.io/v1alpha1
kind: Dataset
metadata: {name: hbase}
spec:
  accessModes: [ReadWriteMany]
  mounts:
    - mountPoint: s3://data/hbase
      path: /
      options: {fs.s3a.endpoint: "$STORE_URL", fs.s3a.access.key: "$STORE_KEY", fs.s3a.secret.key: "$STORE_SECRET"}
YAML
runtime hbase 3 2
sed -i 's/quota: 2G/quota: 24M/' "$STATE/runtime.yaml"
expect "a data set that can be written" up_data_set --mount "$STATE/mnt" >"$STATE/up.txt" 2>&1

noise 9 $((72 << 20)) >"$STATE/model"
patch() { printf patched | dd of="$1" bs=1 seek="$2" conv=notrunc status=none; }
objects() { find "$ORIGIN/data/hbase" -path '*/.goosefs-spill/*' -type f -print -quit | grep -q .; }
no_objects() { ! objects; }
# A worker that comes back too late for the end of the file keeps its copy, and so its objects, for a minute after the upload.
await_no_objects() { wait_for 180 "$1" no_objects; }

exec 7>"$STATE/mnt/checkpoint.tmp"
expect "twice the cache" head -c 48M "$STATE/model" >&7
expect "a sync" sync "$STATE/mnt/checkpoint.tmp"
expect "temporary objects in the bucket" objects
spilled=$(worker_total goosefs_worker_spilled_bytes_total)
say "two copies of 48 MiB in caches of 24 MiB: $((spilled >> 20)) MiB were spilled"
expect "what does not fit, of both copies" [ "$spilled" -ge $((48 << 20)) ]
expect "no segment twice" [ "$spilled" -le $((96 << 20)) ]
goosefs fs ls -f / >"$STATE/names.txt"
expect_text "$STATE/names.txt" checkpoint.tmp
expect "no listing of them" [ "$(grep -c spill "$STATE/names.txt")" = 0 ]

kill_workers
kill -KILL "$(pgrep -f "^([^ ]*/)?goosefs-fuse --properties $STATE/")"
expect "the rest after the kills" tail -c +$(((48 << 20) + 1)) "$STATE/model" >&7
patch "$STATE/model" $((5 << 20))
expect "a write to a spilled segment" patch "$STATE/mnt/checkpoint.tmp" $((5 << 20))
expect "reads of spilled segments" cmp "$STATE/model" <(dd if="$STATE/mnt/checkpoint.tmp" iflag=direct bs=1M status=none)
exec 7>&-
mv "$STATE/mnt/checkpoint.tmp" "$STATE/mnt/checkpoint"
expect "an upload" timeout 120 goosefs fs persist /
expect "the checkpoint in the bucket" cmp "$STATE/model" "$ORIGIN/data/hbase/checkpoint"
await_no_objects "the end of the temporary objects"

before=$(worker_total goosefs_worker_written_bytes_total)
echo appended >>"$STATE/model"
expect "an append to a file that is larger than the cache" tee -a "$STATE/mnt/checkpoint" <<<appended
sent=$(($(worker_total goosefs_worker_written_bytes_total) - before))
expect "two copies of its first 16 and last 8 MiB, not $sent bytes" [ "$sent" -lt $((49 << 20)) ]
exec 7>>"$STATE/mnt/checkpoint"
echo more | tee -a "$STATE/model" >&7
kill_workers
patch "$STATE/model" $((40 << 20))
expect "a write to a segment of the snapshot" patch "$STATE/mnt/checkpoint" $((40 << 20))
expect "reads of the snapshot" cmp "$STATE/model" <(dd if="$STATE/mnt/checkpoint" iflag=direct bs=1M status=none)
exec 7>&-
expect "another upload" timeout 120 goosefs fs persist /
expect "the append in the bucket" cmp "$STATE/model" "$ORIGIN/data/hbase/checkpoint"
await_no_objects "the end of its temporary objects"

before=$(worker_total goosefs_worker_ufs_read_bytes_total)
expect "small reads through the full cache" cmp "$STATE/model" <(dd if="$STATE/mnt/checkpoint" iflag=direct bs=64k status=none)
fetched=$(($(worker_total goosefs_worker_ufs_read_bytes_total) - before))
say "reading 72 MiB in pieces of 64 KiB fetched $((fetched >> 20)) MiB"
expect "no fetch of a block for each read" [ "$fetched" -le $((3 * (72 << 20))) ]

before=$(worker_total goosefs_worker_written_bytes_total)
expect "a cut that leaves more than the cache holds" truncate -s 35M "$STATE/mnt/checkpoint" "$STATE/model"
sent=$(($(worker_total goosefs_worker_written_bytes_total) - before))
expect "a snapshot for the cut, not $sent bytes" [ "$sent" -lt $((49 << 20)) ]
expect "the upload of the cut" timeout 120 goosefs fs persist /
expect "the cut in the bucket" cmp "$STATE/model" "$ORIGIN/data/hbase/checkpoint"
