# Pinned files stay in caches that are far too small for what else is read, also when workers and the leader were killed. Times to live
# free and delete.
# shellcheck shell=bash

mkdir -p "$ORIGIN"/{model/small,stream,scratch/a/b,stays} "$STATE/mnt"
for i in {1..4}; do noise "$i" $((2 << 20)) >"$ORIGIN/model/part-$i"; done
for i in {1..50}; do noise $((100 + i)) $((i * 100)) >"$ORIGIN/model/small/$i"; done
for i in {1..50}; do noise $((200 + i)) $((3 << 20)) >"$ORIGIN/stream/$i"; done
for i in {1..300}; do echo "$i" >"$ORIGIN/scratch/a/b/$i"; done
echo stays >"$ORIGIN/stays/file"
ln -s ../stays "$ORIGIN/scratch/link"
BYTES=$(find "$ORIGIN/model" -type f -printf '%s\n' | awk '{ sum += $1 } END { print sum }')

cat >"$STATE/dataset.yaml" <<YAML
apiVersion: data.fluid.io/v1alpha1
kind: Dataset
metadata:
  name: hbase
spec:
  accessModes: [ReadWriteMany]
  mounts: [{mountPoint: "file://$ORIGIN", path: /, readOnly: false}]
YAML
runtime hbase 3 2
sed -i 's/quota: .*/quota: 32M/' "$STATE/runtime.yaml"
expect "a data set that can be written" up_data_set --mount "$STATE/mnt"

cached_is() { [ "$(goosefs fs du -s "$1" | awk 'NR == 2 { print $2 }')" = "$2" ]; }
has_workers() { [ "$(goosefs fs location "$1" | grep -c worker)" = "$2" ]; }
began() { goosefs fs load --progress pinned --format json | sed -nE 's/.*"started": *"([^"]*)".*/\1/p'; }
has_run_after() { [ "$(began)" != "$1" ] && goosefs fs load --progress pinned | grep -q complete; }
flood() { for i in {1..50}; do goosefs fs cat "/stream/$i" >/dev/null; done; }

healthy() { goosefs fsadmin doctor; }
wait_for 60 "both workers" healthy
expect "a pin" goosefs fs pin /model
refuse goosefs fs pin /stream
expect_text "$STATE/output" "/stream stays as it was"
refuse goosefs fs free /model/small
expect_text "$STATE/output" "/model is pinned"
refuse goosefs fs unpin /model/part-1
refuse goosefs fs setReplication --min 3 /model
expect "two copies" goosefs fs setReplication --min 2 /model
expect "one pin" test "$(goosefs fs pin --list)" = " 2 copies /model"
goosefs fs stat /model/part-1 >"$STATE/output"
expect_text "$STATE/output" "pinned=true"

before=$(began)
for name in "$(process_named hbase-worker-)" "$(goosefs fs leader)"; do
    pid=$(process_pid "$name")
    kill -KILL "$pid"
    wait_for 60 "$name to run again" restarted "$name" "$pid"
done
wait_for 60 "the marks again" has_run_after "$before"
flood
# The masters have heard of all evictions when they have heard of a file that was read after them.
goosefs fs cat /stays/file >/dev/null
wait_for 10 "the reports of the workers" cached_is /stays 6
expect "all of it in the caches" cached_is /model "$BYTES"
expect "a large file on both workers" has_workers /model/part-1 2
expect "a small one, too" has_workers /model/small/7 2
expect "every byte" diff -r "$ORIGIN/model" "$STATE/mnt/model"

# A file that the origin does not have yet is marked by a later run.
noise 9 $((2 << 20)) >"$STATE/mnt/written"
expect "a pin of a written file" goosefs fs pin /written
expect "the file at its origin" timeout 60 goosefs fs persist /written
before=$(began)
wait_for 60 "the next run" has_run_after "$before"
flood
expect "the written file in the caches" cached_is /written $((2 << 20))
rm "$STATE/mnt/written"

mv "$STATE/mnt/model" "$STATE/mnt/renamed"
expect "a pin that follows" test "$(goosefs fs pin --list)" = " 2 copies /renamed"
expect "no pin" goosefs fs unpin /renamed
is_evicted() { flood && cached_is /renamed 0; }
wait_for 60 "what is not pinned to be evicted" is_evicted

refuse goosefs fs setTtl /scratch 1s
expect_text "$STATE/output" "--action"
refuse goosefs fs setTtl --action delete /scratch 3600
refuse goosefs fs setTtl --action delete / 1s
expect "a time to live" goosefs fs setTtl --action delete /renamed 1h
refuse goosefs fs unsetTtl /renamed/part-1
expect "another one" goosefs fs setTtl --action delete /scratch 1s
goosefs fs load /stays >/dev/null
expect "a third one" goosefs fs setTtl --action free /stays 1s
wait_for 60 "a directory to be removed at its origin" test ! -e "$ORIGIN/scratch"
wait_for 60 "a cache to be freed" cached_is /stays 0
expect "what a link has led to" test "$(cat "$STATE/mnt/stays/file")" = stays
expect "what has not ended" test -f "$STATE/mnt/renamed/part-1"
goosefs fs setTtl --list >"$STATE/output"
expect_text "$STATE/output" "delete /renamed"
expect "taken back" goosefs fs unsetTtl /renamed
has_none() { [ -z "$(goosefs fs setTtl --list)" ]; }
wait_for 10 "no time to live any more" has_none
