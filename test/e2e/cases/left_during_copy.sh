# A renamed file leaves its new name while the copy in the bucket fails or runs, or loses its source. The copy is deleted, and another
# tool's object under that name is not.
# shellcheck shell=bash
# shellcheck source=test/e2e/mock_bucket.sh
. test/e2e/mock_bucket.sh

mock '{"objects": {"a": {"body": "a"}, "b": {"body": "b"}, "c": {"body": "c"}, "d": {"body": "d"}, "e": {"body": "e"}}}'
mock '{"objects": {"f": {"body": "f"}, "g": {"body": "g"}, "twin": {"body": "g"}, "h": {"body": "h"}, "old": {"body": "o"}}}'
mock '{"objects": {"new": {"body": "n"}, "latest": {"body": "l"}}}'
start_on_mock --property goosefs.user.file.metadata.sync.interval=-1
expect "the listing" goosefs fs loadMetadata /

slow='"operation": "CopyObject", "blanks": 5, "pause": 1'
refusal='"times": -1, "applied": false, "status": 400'
no_deletes="{\"operation\": \"DeleteObject\", $refusal}, {\"operation\": \"DeleteObjects\", $refusal}"
mock "{\"faults\": [{$slow, \"key\": \"replaced\"}, {$slow, \"key\": \"copy\"}, $no_deletes]}"
mv "$MNT/d" "$MNT/replaced"
mv "$MNT/e" "$MNT/copy"
wait_for 40 "the first copy" has_body replaced d
wait_for 40 "the second copy" has_body copy e
rm "$MNT/replaced" "$MNT/copy"
wait_for 40 "an attempt to delete the copy" has_failed replaced
mock '{"faults": [], "objects": {"replaced": {"body": "x"}}}'
expect "the end of the removals" goosefs fs persist --timeout 2m /
expect "the object that has replaced a copy" has_body replaced x
expect "no copy of a removed file" has_body copy None

refused="\"operation\": \"HeadObject\", $refusal"
mock "{\"faults\": [{$refused, \"key\": \"removed\"}, {$refused, \"key\": \"moved\"}, {$refused, \"key\": \"written\"}]}"
mv "$MNT/a" "$MNT/removed"
mv "$MNT/b" "$MNT/moved"
mv "$MNT/c" "$MNT/written"
for key in removed moved written; do
    wait_for 40 "an attempt to rename to $key" has_failed $key
done
mock '{"objects": {"removed": {"body": "x"}, "moved": {"body": "x"}, "written": {"body": "x"}}}'
rm "$MNT/removed"
mv "$MNT/moved" "$MNT/elsewhere"
echo more >>"$MNT/written"
mock '{"faults": []}'
expect "the end of the changes" goosefs fs persist --timeout 2m /
for key in removed moved written; do
    expect "the other tool's object $key" has_body $key x
done
expect "the renamed file" has_body elsewhere b
expect "the written file under another name" test "$(cat "$MNT"/written.conflict-*)" = cmore

# A proxy's 404 for a HEAD does not prove that an object is gone.
false_404='"operation": "HeadObject", "times": -1, "applied": false, "status": 404'
mock "{\"faults\": [{$false_404, \"key\": \"new\"}]}"
mv "$MNT/new" "$MNT/latest"
wait_for 40 "an attempt to rename" has_failed latest
mock '{"faults": []}'
expect "the end of the rename" goosefs fs persist --timeout 2m /
expect "the renamed file in the bucket" has_body latest n
expect "no old name" has_body new None

# Another tool makes the same renames first, or deletes the source. Only the object that a rename was to replace may go.
mock '{"objects": {"f": null, "same": {"body": "f"}, "g": null, "h": null}}'
mv "$MNT/f" "$MNT/same"
mv "$MNT/g" "$MNT/twin"
mv "$MNT/h" "$MNT/old"
expect "the end of the renames" goosefs fs persist --timeout 2m /
expect "the only copy of a file" has_body same f
expect "the only copy, with the version of the replaced object" has_body twin g
expect "no replaced object" has_body old None
wait_for 20 "the file on the mount" grep -qs f "$MNT/same"
expect "an end" goosefs down --volumes
