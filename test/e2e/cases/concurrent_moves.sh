# A renamed directory's objects are copied concurrently, and slow copies hold up neither listings nor new files.
# shellcheck shell=bash
# shellcheck source=test/e2e/mock_bucket.sh
. test/e2e/mock_bucket.sh

objects() { # objects KEY...: each has the end of its key as its body
    local key fields=
    for key; do
        fields+="\"$key\": {\"body\": \"${key#*/}\"},"
    done
    mock "{\"objects\": {${fields%,}}}"
}

sorted() { printf '%s\n' "$@" | LC_ALL=C sort | xargs; }
has_copied() { [ "$(requests "${2:-CopyObject}")" -ge "$1" ]; }

deep=$(printf 'd/%.0s' {1..480})f
objects tree/{1..40} tree/{a..f}/{a..c}/{1..3} "tree/$deep"
mock '{"set": {"page_keys": 30}}'
start_on_mock --property goosefs.user.file.metadata.sync.interval=-1

# The first attempt fails in one branch, while others go on.
mock '{"faults": [{"operation": "CopyObject", "key": "moved/c/b/2", "applied": false, "status": 403}]}'
mv "$MNT/tree" "$MNT/moved"
expect "the rename" goosefs fs persist --timeout 5m /
expect "each object once" has_objects "$(sorted moved/{1..40} moved/{a..f}/{a..c}/{1..3} "moved/$deep")"
expect "a failed attempt" has_failed moved
expect "its own bytes" has_body moved/c/b/2 c/b/2

# An unanswered delete on any thread holds back the next write to the old place.
mock '{"faults": [{"operation": "DeleteObject", "key": "moved/f/c/", "applied": false, "cut": "before"}]}'
mv "$MNT/moved/f" "$MNT/f"
expect "the second rename" goosefs fs persist --timeout 2m /
expect "the hold" grep -qs "a delete or rename got no answer.* path=moved/f " "$STATE"/node/mnt/log/*master*.log

shards=$(printf '"shards/%s": {"zeros": 8589934592},' {1..6})
large=$(printf '"large%s": {"zeros": 33554432},' {1..10})
mock "{\"objects\": {$large${shards%,}}}"
objects flat/{1..8} nested/{1..8}/f single{1..10}/f unlisted/f
expect "the new directories" goosefs fs loadMetadata -F /
mock '{"faults": [{"operation": "CopyObject", "times": -1, "blanks": 600, "pause": 1},
                  {"operation": "UploadPartCopy", "times": -1, "blanks": 600, "pause": 1}]}'
mv "$MNT/shards" "$MNT/shards.new"
wait_for 60 "large copies" has_copied 4 UploadPartCopy
mv "$MNT/flat" "$MNT/flat.new"
wait_for 60 "the files of a directory at once" has_copied 8
mv "$MNT/nested" "$MNT/nested.new"
wait_for 60 "the subdirectories at once" has_copied 16
for i in {1..10}; do
    mv "$MNT/single$i" "$MNT/single$i.new"
done
wait_for 60 "more renames" has_copied 26

expect "four objects of eight parts in half of the connections" test "$(requests UploadPartCopy)" = 4
for i in {1..10}; do
    mv "$MNT/large$i" "$MNT/large$i.new"
done
wait_for 60 "the renames of large files" has_copied 34

mkdir "$MNT/other"
echo -n new >"$MNT/other/file"
wait_for 60 "a new directory beside the renames" has_body other/file new
expect "a listing beside the renames" test -f "$MNT/unlisted/f"
rm "$MNT/other/file"
refuse goosefs fs persist --timeout 3s /other
expect_text "$STATE/output" "it waits for an earlier change of /shards.new"
expect "an end during the copies" goosefs down --volumes --discard-unsaved
