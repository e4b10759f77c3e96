# Write-back to a bucket that the previous release has left unfinished: the old objects of a renamed directory, and a hard link.
# shellcheck shell=bash

export GOOSEFS_STATE_DIR=$STATE/node
# shellcheck source=test/e2e/mock_bucket.sh
. test/e2e/mock_bucket.sh

has_asked_to_delete() {
    curl -fs "$MOCK/_mock" | grep -q DeleteObject
}

install_programs "$(release_programs c1dc7b61)"
start_on_mock
mkdir "$MNT/draft"
printf old | tee "$MNT"/{draft/a,draft/b,file} >/dev/null
ln "$MNT/file" "$MNT/link"
expect "the uploads" goosefs fs persist /
expect "no object for the link" has_objects "draft/a draft/b file"

mock '{"faults": [{"operation": "DeleteObject", "times": -1, "applied": false, "status": 503}]}'
mv "$MNT/draft" "$MNT/final"
wait_for 60 "the copy of the directory" has_objects "draft/a draft/b file final/a final/b"
wait_for 60 "the end of that copy" has_asked_to_delete

install_programs "$BIN"
supervisor=$(process_pid supervisor)
kill -KILL "$supervisor"
wait_for 60 "the end of the supervisor" has_ended "$supervisor"
expect "the upgrade" up_on_mock --writable
mock '{"faults": []}'

mkdir "$MNT/draft"
printf new >"$MNT/draft/a"
wait_for 120 "no old object, no conflict, and the link" has_objects "draft/a file final/a final/b link"
expect "write-back to end" goosefs fs persist --timeout 2m /
expect "the new file" has_body draft/a new
expect "the link's bytes" has_body link old
goosefs down --volumes
