# A directory's first copy in the bucket fails half way. Entries that leave the directory before the next attempt do not come back
# from that copy.
# shellcheck shell=bash
# shellcheck source=test/e2e/mock_bucket.sh
. test/e2e/mock_bucket.sh

start_on_mock --property goosefs.user.file.metadata.sync.interval=-1

# Slow, because the first failure stops the other copies.
refusal='"times": -1, "applied": false, "blanks": 1, "pause": 1, "status": 400, "body": "<Error><Code>ExpiredToken</Code></Error>"'

# half_rename NAME FILE...: NAME.old has the files, and is renamed to NAME. All are copied, but z is not.
half_rename() {
    local name=$1 file
    shift
    mkdir "$MNT/$name.old"
    for file in "$@" z; do
        mkdir -p "$(dirname "$MNT/$name.old/$file")"
        printf old >"$MNT/$name.old/$file"
    done
    expect "the files in the bucket" goosefs fs persist --timeout 1m /
    stuck="{\"operation\": \"CopyObject\", \"key\": \"$name/z\", $refusal}"
    mock "{\"faults\": [$stuck]}"
    mv "$MNT/$name.old" "$MNT/$name"
    for file in "$@"; do
        wait_for 60 "the copy of $file" has_body "$name/$file" old
    done
}

# finish_with "KEY...": then the bucket is emptied.
finish_with() {
    mock '{"faults": []}'
    expect "the end of the rename" goosefs fs persist --timeout 2m /
    expect "just these objects: $1" has_objects "$1"
    expect "a listing" goosefs fs loadMetadata -R -F /
    rm -r "${MNT:?}"/*
}

# A subdirectory is moved out, after one of its files was removed. Its copy is slow, so the next attempt precedes its delete.
half_rename tree sub/kept sub/removed
mock "{\"faults\": [$stuck, {\"operation\": \"CopyObject\", \"key\": \"out/kept\", \"blanks\": 4, \"pause\": 1}]}"
rm "$MNT/tree/sub/removed"
mv "$MNT/tree/sub" "$MNT/out"
wait_for 60 "the subdirectory at its new place" has_body out/kept old
finish_with "out/kept tree/z"

# Names pass to a hard link and a FIFO, which do not replace an object but have it deleted.
printf new >"$MNT/first"
half_rename taken fifo link
ln -f "$MNT/first" "$MNT/taken/link"
rm "$MNT/taken/fifo"
mkfifo "$MNT/taken/fifo"
expect "the deletes to wait for the rename" delete_waits taken.old/link
finish_with "first taken/link taken/z"

# Another tool finishes the move of a file that this data set has uploaded. Its copy is the last one.
half_rename last kept
mock "{\"faults\": [$stuck], \"objects\": {\"last.old/kept\": null}}"
expect "a listing without the original" goosefs fs loadMetadata -F /last
finish_with "last/kept last/z"

# Without a marker the directory would vanish with its last entry, and no attempt would prune that entry's copy.
mock "{\"objects\": {\"bare.old/a\": {\"body\": \"a\"}}, \"faults\": [{\"operation\": \"PutObject\", \"key\": \"bare.old/\", $refusal}]}"
expect "another tool's directory" goosefs fs loadMetadata -R -F /
mv "$MNT/bare.old" "$MNT/bare"
wait_for 60 "a failed attempt" has_failed bare
expect "no copy before the marker" has_body bare/a None
finish_with "bare/a"

# A name is removed and used again. The upload would take a copy with a new ETag for a conflict.
mock '{"set": {"random_etags": true}}'
half_rename reused name
rm "$MNT/reused/name"
expect "the delete to wait for the rename" delete_waits reused.old/name
printf new >"$MNT/reused/name"
finish_with "reused/name reused/z"
expect "an end" goosefs down --volumes
