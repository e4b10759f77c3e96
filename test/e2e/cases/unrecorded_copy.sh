# A renamed file's copy reaches the bucket, but not the journal. Then a circle of renames moves the file aside. The copy is still no
# other tool's object: it neither comes back after a removal, nor causes a conflict.
# shellcheck shell=bash
# shellcheck source=test/e2e/mock_bucket.sh
. test/e2e/mock_bucket.sh

mock '{"objects": {"kept": {"body": "k"}, "gone": {"body": "g"}, "one/file": {"body": "old"}, "two/file": {"body": "old"}}}'
start_on_mock --property goosefs.user.file.metadata.sync.interval=-1
expect "the listings" goosefs fs loadMetadata -R /

has_key() { curl -fs "$MOCK/_mock" | grep -qF "\"$1"; }
lose_answers='"operation": "CopyObject", "times": -1, "applied": true, "status": 400, "body": "<Error><Code>Nonsense</Code></Error>"'
refuse_all='"operation": "CopyObject", "times": -1, "applied": false, "status": 400, "body": "<Error><Code>Nonsense</Code></Error>"'

# circle FILE DIRECTORY: returns when the file is aside, and the directory can't follow yet.
circle() {
    mock "{\"faults\": [{$lose_answers, \"key\": \"$2/new\"}, {$refuse_all, \"key\": \"$1/file\"}]}"
    mv "$MNT/$1" "$MNT/$2/new"
    wait_for 40 "the copy" has_key "$2/new\": {"
    mv "$MNT/$2" "$MNT/$1"
    wait_for 60 "the move aside" has_key .goosefs-moved-
}

circle kept one
mock '{"faults": []}'
expect "the end of the renames" goosefs fs persist --timeout 2m /
wait_for 40 "no conflict" has_objects "gone kept/file kept/new two/file"

circle gone two
rm -r "$MNT/gone"
mock '{"faults": []}'
expect "the end of the removal" goosefs fs persist --timeout 2m /
wait_for 40 "no object of the removed directory" has_objects "kept/file kept/new"
expect "an end" goosefs down --volumes
