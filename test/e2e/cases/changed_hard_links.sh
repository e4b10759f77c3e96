# Another tool changes the object of one name of a hard-linked file. No content is lost, and mount and bucket agree.
# shellcheck shell=bash
# shellcheck source=test/e2e/mock_bucket.sh
. test/e2e/mock_bucket.sh

start_on_mock --property goosefs.user.file.metadata.sync.interval=-1
mkdir "$MNT"/{day1,day2}
for name in first further removed unlisted overwritten taken; do
    printf mine >"$MNT/day1/$name"
    [ $name = taken ] || ln "$MNT/day1/$name" "$MNT/day2/$name"
done
expect "the objects" goosefs fs persist --timeout 2m /

both_have() { # both_have PATH BODY
    expect "$2 in the object $1" has_body "$1" "$2"
    wait_for 20 "$2 in the file $1" grep -qsx "$2" "$MNT/$1"
}

mock '{"objects": {"day1/first": {"body": "theirs"}, "day2/further": {"body": "theirs"}, "day1/removed": null}}'
expect "a refresh" goosefs fs loadMetadata -F /day1
both_have day2/removed mine
expect "another refresh" goosefs fs loadMetadata -F /day2
printf + | tee -a "$MNT/day1/first" "$MNT/day1/further" >/dev/null
expect "the appends" goosefs fs persist --timeout 2m /
both_have day1/first theirs+
both_have day2/first mine
both_have day1/further mine+
both_have day2/further theirs

# The first names are removed on the mount before a listing has shown the other tool's change.
mock '{"objects": {"day1/unlisted": null, "day1/overwritten": {"body": "theirs"}}}'
rm "$MNT/day1/unlisted" "$MNT/day1/overwritten"
expect "the removals" goosefs fs persist --timeout 2m /
both_have day2/unlisted mine
both_have day2/overwritten mine
both_have day1/overwritten theirs

# The other tool comes between the look at a link's name and the copy.
mock '{"faults": [{"operation": "CopyObject", "key": "day2/raced", "objects": {"day2/raced": {"body": "theirs"}}}]}'
ln "$MNT/day2/first" "$MNT/day2/raced"
expect "the attempt" goosefs fs persist --timeout 2m /
rm "$MNT/day2/raced"
expect "the removal of the link" goosefs fs persist --timeout 2m /
both_have day2/raced theirs

# The copy is refused for good, so the other tool's later object is no copy of ours.
mock '{"faults": [{"operation": "CopyObject", "key": "day2/cold", "times": -1, "applied": false, "status": 403,
                   "body": "<Error><Code>InvalidObjectState</Code></Error>"}]}'
ln "$MNT/day2/first" "$MNT/day2/cold"
expect "the refused copy" goosefs fs persist --timeout 2m /
mock '{"objects": {"day2/cold": {"body": "theirs"}}, "faults": []}'
rm "$MNT/day2/cold"
expect "the removal of that link" goosefs fs persist --timeout 2m /
both_have day2/cold theirs

# One 404 does not say that the source is gone.
mock '{"faults": [{"operation": "HeadObject", "key": "day2/first", "applied": false, "status": 404}]}'
ln "$MNT/day2/first" "$MNT/day2/again"
expect "the second attempt" goosefs fs persist --timeout 2m /
both_have day2/again mine

mock '{"objects": {"day2/taken": {"body": "theirs"}}}'
ln "$MNT/day1/taken" "$MNT/day2/taken"
expect "the link" goosefs fs persist --timeout 2m /
both_have day2/taken theirs
aside=$(cd "$MNT" && echo day2/taken.conflict-*)
wait_for 40 "the link's object under another name" has_body "$aside" mine
expect "the link under another name" test "$MNT/$aside" -ef "$MNT/day1/taken"
expect "an end" goosefs down --volumes
