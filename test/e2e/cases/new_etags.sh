# In a bucket where each copy gets a new ETag, write-back knows its own copies: no conflict, and no removed file comes back.
# shellcheck shell=bash
# shellcheck source=test/e2e/mock_bucket.sh
. test/e2e/mock_bucket.sh

mock '{"set": {"random_etags": true},
       "objects": {"x": {"body": "x"}, "d/a": {"body": "old"}, "written": {"body": "w"}, "removed": {"body": "r"}}}'
start_on_mock --property goosefs.user.file.metadata.sync.interval=-1
expect "the listings" goosefs fs loadMetadata -R /

mv "$MNT/d" "$MNT/e"
mv "$MNT/x" "$MNT/e/a"
expect "a rename over a file of a renamed directory" goosefs fs persist --timeout 2m /
expect "no conflict" has_objects "e/a removed written"
expect "the renamed file" has_body e/a x

ln "$MNT/e/a" "$MNT/link"
expect "the link" goosefs fs persist --timeout 2m /
lost='"operation": "CopyObject", "cut": "before"'
mock "{\"faults\": [{$lost, \"key\": \"written\"}, {$lost, \"key\": \"removed\"}, {$lost, \"key\": \"link\"}]}"
chmod 600 "$MNT/written" "$MNT/removed" "$MNT/link"
expect "modes whose answers are lost" goosefs fs persist --timeout 2m /
printf new >"$MNT/written"
rm "$MNT/removed"
expect "the next changes" goosefs fs persist --timeout 2m /
expect "no conflict with our own copies" has_objects "e/a link written"
expect "a refresh" goosefs fs loadMetadata -R -F /
expect "a link that is still one" test "$(stat -c %h "$MNT/link")" = 2

mock "{\"faults\": [{$lost, \"key\": \"second\"}]}"
ln "$MNT/e/a" "$MNT/second"
expect "a link whose answer is lost" goosefs fs persist --timeout 2m /
expect "another refresh" goosefs fs loadMetadata -R -F /
expect "three names of one file" test "$(stat -c %h "$MNT/second")" = 3
rm "$MNT/second"
expect "its removal" goosefs fs persist --timeout 2m /
expect "no object of the removed link" has_objects "e/a link written"

has_copied_both() { [ "$(requests CopyObject)" -ge 2 ]; }
mock '{"faults": [{"operation": "CopyObject", "key": "link", "blanks": 5, "pause": 1}]}'
chmod 640 "$MNT/link"
wait_for 40 "the copies of both names" has_copied_both
rm "$MNT/link"
expect "a removal during the change of a mode" goosefs fs persist --timeout 2m /
expect "no object of that link" has_objects "e/a written"

# The attempt fails, and only the next one meets the new ETag.
mock '{"objects": {"foreign": {"body": "f"}}}'
expect "the new object" goosefs fs loadMetadata -R -F /
mock '{"faults": [{"operation": "CopyObject", "key": "foreign", "applied": true, "status": 400, "body": "<Error><Code>Nonsense</Code></Error>"}]}'
chmod 600 "$MNT/foreign"
expect "a mode whose answer is nonsense" goosefs fs persist --timeout 2m /
rm "$MNT/foreign"
expect "the file's removal" goosefs fs persist --timeout 2m /
expect "no object of that file" has_objects "e/a written"

# The first page of this listing ends among names that sort before "shard/".
mock '{"set": {"page_keys": 2},
       "objects": {"run/shard-1": {"body": "1"}, "run/shard-2": {"body": "2"}, "run/shard-3": {"body": "3"},
                   "run/shard/a": {"body": "a"}}}'
expect "the new directory" goosefs fs loadMetadata -R -F /
mv "$MNT/run" "$MNT/old"
expect "a rename of a directory with several pages" goosefs fs persist --timeout 2m /
expect "one copy of each object" has_objects "e/a old/shard-1 old/shard-2 old/shard-3 old/shard/a written"

# The new versions of these take several journal entries.
mock "{\"set\": {\"page_keys\": 1000}, \"objects\": {$(seq -s, -f '"many/sub/%g": {"body": "m"}' 250)}}"
expect "the large directory" goosefs fs loadMetadata -R -F /
mv "$MNT/many" "$MNT/moved"
expect "its rename" goosefs fs persist --timeout 2m /
rm -r "$MNT/moved" "$MNT/old"
expect "its removal" goosefs fs persist --timeout 2m /
expect "no copy that passes for another writer's" has_objects "e/a written"
expect "an end" goosefs down --volumes
