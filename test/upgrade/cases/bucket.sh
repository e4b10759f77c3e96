# Write-back to a bucket that the previous release has left unfinished: the old objects of a renamed directory.
# shellcheck shell=bash

export GOOSEFS_STATE_DIR=$STATE/node
# shellcheck source=test/e2e/mock_bucket.sh
. test/e2e/mock_bucket.sh

has_asked_to_delete() {
    curl -fs "$MOCK/_mock" | grep -q DeleteObject
}

install_programs "$(release_programs "$PREVIOUS_RELEASE")"
start_on_mock
mkdir "$MNT/draft"
printf old | tee "$MNT"/draft/{a,b} >/dev/null
expect "the uploads" goosefs fs persist /

mock '{"faults": [{"operation": "DeleteObject", "times": -1, "applied": false, "status": 503}]}'
mv "$MNT/draft" "$MNT/final"
wait_for 60 "the copy of the directory" has_objects "draft/a draft/b final/a final/b"
wait_for 60 "the end of that copy" has_asked_to_delete

install_programs "$BIN"
expect "the upgrade" up_on_mock --writable
mock '{"faults": []}'

mkdir "$MNT/draft"
printf new >"$MNT/draft/a"
wait_for 120 "no old object and no conflict" has_objects "draft/a final/a final/b"
expect "write-back to end" goosefs fs persist --timeout 2m /
expect "the new file" has_body draft/a new
expect "the renamed file" has_body final/a old
goosefs down --volumes
