# An upload that keeps failing shows within a minute in the health, the doctor and the alert's metric, in the store's words.
# shellcheck shell=bash disable=SC2119
# shellcheck source=test/e2e/mock_bucket.sh
. test/e2e/mock_bucket.sh

WORDS="The quota of team seven is used up"
start_on_mock
refuse_uploads() {
    mock '{"faults": [{"operation": "PutObject", "times": -1, "applied": false, "status": 403,
                       "body": "<Error><Code>QuotaExceeded</Code><Message>'"$WORDS"'</Message></Error>"}]}'
}
page=$(goosefs ps | grep -o 'http://[^ ]*')
failing_for() { # failing_for TEST SECONDS
    curl -fs "${page}metrics" | grep ^goosefs_master_writeback_failing_seconds >"$STATE/metric.txt"
    test "$(awk '{ print $NF }' "$STATE/metric.txt")" "$@"
}
recover() {
    mock '{"faults": []}'
    expect "the upload" goosefs fs persist /
    expect "no failure any more" failing_for -eq 0
}
expect "no failure at first" failing_for -eq 0

refuse_uploads
echo checkpoint >"$MNT/once.pt"
wait_for 30 "the threshold of the alert" failing_for -ge 15
recover

# Each version is another inode.
refuse_uploads
saves=0
fails_while_saved() {
    if [ $((SECONDS / 4)) -ge $saves ]; then
        saves=$((SECONDS / 4 + 1))
        echo checkpoint >"$MNT/model.tmp" && mv "$MNT/model.tmp" "$MNT/model.pt"
    fi
    failing_for -ge 15
}
wait_for 30 "the threshold, for a file that is replaced" fails_while_saved
expect "the store's code, and no path" grep -Eq '\{error="(403 )?QuotaExceeded"\}' "$STATE/metric.txt"
curl -fs "${page}api/v1/master/info" | python3 -c \
    'import json, sys; h = json.load(sys.stdin)["health"]; print(h["state"], h["text"])' >"$STATE/health.txt"
expect "an error in the health" grep -q "^error .*$WORDS" "$STATE/health.txt"
refuse goosefs fsadmin doctor
expect_text "$STATE/output" "$WORDS"

# A doctor that was not told where the masters are does not blame them.
refuse env -u GOOSEFS_CONF_DIR HOME="$STATE" goosefs fsadmin doctor
expect "the variable to be named" grep -q "^no master address is configured.* Set GOOSEFS_CONF_DIR" "$STATE/output"
refuse env -u GOOSEFS_CONF_DIR HOME="$STATE" GOOSEFS_MASTER_HOSTNAME=localhost goosefs fsadmin doctor
expect_text "$STATE/output" "none of 1 masters is reachable"

recover
