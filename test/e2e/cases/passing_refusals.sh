# Refusals that pass cost write-back no attribute, leave no scratch object, and repeat no finished copy.
# shellcheck shell=bash
# shellcheck source=test/e2e/mock_bucket.sh
. test/e2e/mock_bucket.sh

refusal() { # refusal OPERATION CODE [KEY]: a fault that lasts
    printf '{"operation": "%s", "key": "%s", "times": -1, "applied": false, "status": 403, "body": "<Error><Code>%s</Code></Error>"}' \
        "$1" "${3:-}" "$2"
}

has_tried() { [ "$(requests "$1")" -ge "$2" ]; } # has_tried OPERATION TIMES

chmod_while_refused() { # chmod_while_refused MODE OPERATION FAULTS
    mock "{\"faults\": [$3]}"
    chmod "$1" "$MNT/file"
    goosefs fs persist --timeout 1m / &
    wait_for 30 "a repeated $2" has_tried "$2" 3
    mock '{"faults": []}'
    expect "the end of write-back" wait $!
    expect "mode $1 in the bucket" has_mode file "$1"
}

mock '{"objects": {"file": {"body": "f"}, "from/a": {"body": "a"}, "from/z": {"body": "z"}}}'
start_on_mock

# The key expires during the mount's first probe for copies.
chmod_while_refused 600 DeleteObject "$(refusal CopyObject ExpiredToken), $(refusal DeleteObject ExpiredToken)"
expect "no scratch object" has_objects "file from/a from/z"
chmod_while_refused 640 CopyObject "$(refusal CopyObject AccessDenied)"

mock "{\"faults\": [$(refusal CopyObject ExpiredToken to/z)]}"
mv "$MNT/from" "$MNT/to"
wait_for 20 "half a copy" has_body to/a a
mock '{"faults": []}'
expect "the end of the rename" goosefs fs persist --timeout 1m /
expect "the directory at its new place" has_objects "file to/a to/z"
expect "one more copy" test "$(requests CopyObject)" = 1

# One 404 does not say that the object is gone.
mock '{"faults": [{"operation": "HeadObject", "key": "file", "applied": false, "status": 404}]}'
chmod 604 "$MNT/file"
expect "the second attempt" goosefs fs persist --timeout 1m /
expect "the mode after a false 404" has_mode file 604

# With new ETags only a read tells a former attempt's copy from another writer's object.
mock "{\"set\": {\"random_etags\": true}, \"faults\": [$(refusal CopyObject ExpiredToken again/z)]}"
mv "$MNT/to" "$MNT/again"
wait_for 20 "half a copy" has_body again/a a
# After so many failures, a refusal that is repeated counts as lasting.
wait_for 60 "four attempts" has_tried CopyObject 8
mock '{"faults": [{"operation": "GetObject", "key": "again/a", "applied": false, "status": 403}]}'
expect "the end of the rename" goosefs fs persist --timeout 1m /
expect "no conflict with our own copy" has_objects "again/a again/z file"
