# All journals are rolled back to a state with pending deletes. The lost history has written the same bytes to those names again, and
# the workers have cached its files.
# shellcheck shell=bash
# shellcheck source=test/e2e/mock_bucket.sh
. test/e2e/mock_bucket.sh

MASTERS=$STATE/node/mnt/pods/default
UNCOMPARED=(--property goosefs.user.file.metadata.sync.interval=-1) # so that the old journal does not learn of newer objects
start() { expect "the data set again" up_on_mock --writable "${UNCOMPARED[@]}"; }
save() { expect "the end of write-back" goosefs fs persist --timeout 1m /; }

mock '{"objects": {"_SUCCESS": {"body": "done"}, "removed": {"body": "r"}, "model": {"body": "00000"}}}'
mock '{"objects": {"tmp/config": {"body": "c"}, "tmp/weights": {"body": "1"}}}'
start_on_mock "${UNCOMPARED[@]}"
expect "the listing" goosefs fs loadMetadata -R /
refusal='"times": -1, "applied": false, "status": 400'
mock "{\"faults\": [{\"operation\": \"DeleteObject\", $refusal}, {\"operation\": \"DeleteObjects\", $refusal}]}"
rm "$MNT/_SUCCESS" "$MNT/removed"
mv "$MNT/tmp" "$MNT/step-1"
wait_for 40 "an attempt to delete the directory's old objects" has_failed tmp
goosefs down
mkdir "$STATE/old"
(cd "$MASTERS" && cp -a --sparse=always --parents mnt-master-*/journal "$STATE/old")

mock '{"faults": []}'
start
printf 11111 >"$MNT/model"
save
expect "the lost history's bytes" test "$(cat "$MNT/model")" = 11111
mkdir "$MNT/tmp"
printf c >"$MNT/tmp/config"
printf 'done' >"$MNT/_SUCCESS"
save
lost_inode=$(stat -c %i "$MNT/_SUCCESS")
goosefs down

rm -r "$MASTERS"/mnt-master-*/{journal,metastore}
cp -a --sparse=always "$STATE"/old/* "$MASTERS"
start
printf 22222 >"$MNT/model"
save
expect "the newer objects, also with the ETags of deleted ones" has_body _SUCCESS 'done'
expect "the same in the old place of a directory" has_body tmp/config c
expect "the lost history's version" has_body model 11111
expect "the new bytes, and no cached ones" test "$(cat "$MNT"/model.conflict-*)" = 22222
expect "an unused inode id" test "$(touch "$MNT/new" && stat -c %i "$MNT/new")" -gt "$lost_inode"
expect "the renamed directory" has_body step-1/weights 1
expect "no removed object" has_body removed None
expect "an end" goosefs down --volumes --discard-unsaved
