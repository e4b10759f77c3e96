# A mode that the store refuses stays unsaved, and is named with its cause, until the store takes it.
# shellcheck shell=bash
# shellcheck source=test/e2e/mock_bucket.sh
. test/e2e/mock_bucket.sh

doctor_says() { grep -q "$1" <(goosefs fsadmin doctor 2>&1); }

refused_until_allowed() { # refused_until_allowed FILE MODE KEY CODE CAUSE: the copies to KEY fail, "" for all
    mock "{\"faults\": [{\"operation\": \"CopyObject\", \"key\": \"$3\", \"times\": -1, \"applied\": false, \"status\": 403,
        \"body\": \"<Error><Code>$4</Code></Error>\"}]}"
    chmod "$2" "$MNT/$1"
    wait_for 30 "the doctor to name the cause" doctor_says "mode or owner of /$1.*$5"
    mkdir "$MNT/$4"
    chmod 700 "$MNT/$4"
    expect "another change beside it" goosefs fs persist --timeout 1m "/$4"
    refuse goosefs fs persist --timeout 1s "/$1"
    expect_text "$STATE/output" "/$1 is to be updated still"
    expect_text "$STATE/output" "$5"

    mock '{"faults": []}'
    expect "the end of write-back" goosefs fs persist --timeout 1m /
    expect "mode $2 in the bucket" has_mode "$1" "$2"
}

mock '{"objects": {"denied": {"body": "d"}, "cold": {"body": "c"}}}'
start_on_mock
refused_until_allowed denied 600 "" AccessDenied "access denied" # also to the probe for copies
refused_until_allowed cold 640 cold InvalidObjectState archive
expect "an end" goosefs down --volumes
