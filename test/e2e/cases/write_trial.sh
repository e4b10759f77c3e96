# The doctor shows what a store and a key allow before the first file is written, and leaves nothing behind.
# shellcheck shell=bash
# shellcheck source=test/e2e/mock_bucket.sh
. test/e2e/mock_bucket.sh

trial() { goosefs fsadmin doctor storage --try-writes; }
has_row() { expect "the row '$1'" grep -qE "^  $1" "$STATE/output"; }
is_empty() {
    curl -fs "$MOCK/_mock" | python3 -c 'import json, sys; b = json.load(sys.stdin); sys.exit(bool(b["objects"] or b["uploads"]))'
}

mock '{"profile": "gcs"}'
start_on_mock
mkdir "$STATE/kept"
start_web "$STATE/kept" "$STATE/web"
expect "a read-only mount" goosefs fs mount --readonly /kept "http://127.0.0.1:$WEB_PORT/"
wait_for 60 "all three masters" goosefs fsadmin doctor storage # a follower may still be starting
trial >"$STATE/output" || fail "a store that can be written fails the trial: $(cat "$STATE/output")"
has_row "put +allowed"
has_row "part copy +unsupported"
expect_text "$STATE/output" "Abilities of its origin:"
expect_text "$STATE/output" "No problem was found"
expect "one trial" test "$(grep -c '^Write trial' "$STATE/output")" = 1
expect "an empty bucket" is_empty

mock '{"set": {"deny": "CopyObject"}}'
refuse trial
has_row "put +allowed"
has_row "copy +refused.*AccessDenied"
expect_text "$STATE/output" "the origin of / fails the write trial"
expect "an empty bucket after a refusal" is_empty
refuse goosefs fsadmin doctor storage --try-writes --format json
expect "the trial and the problem as JSON" python3 - "$STATE/output" <<'PY'
import json, sys
trial, problem = json.load(open(sys.argv[1]))
assert {row["name"]: row["verdict"] for row in trial["operations"]}["copy"] == "refused"
assert trial["abilities"] and problem["problem"] == "writes-refused"
PY

# A key that can't delete leaves the scratch directory, which the trial says and the namespace does not show.
mock '{"set": {"deny": "DeleteObject"}}'
refuse trial
has_row "clean up +refused.*may be left behind"
goosefs fs ls -f / >"$STATE/output"
expect "no scratch directory in the namespace" test "$(grep -c goosefs-trial "$STATE/output")" = 0

mock '{"set": {"deny": ""}}'
goosefs fsadmin doctor storage >"$STATE/output"
expect "no trial unless asked for" test "$(grep -c 'Write trial' "$STATE/output")" = 0
