# A bucket belongs to the caller of sudo. Other users find no way to its names or bytes until --allow-other.
# shellcheck shell=bash

. test/e2e/mock_bucket.sh

as() { setpriv --reuid "$1" --regid "$1" --clear-groups "${@:2}"; }
restart() { # restart [OPTION...]
    expect "write-back, since a dirty file keeps its mode" goosefs fs persist /
    expect "a stop" goosefs down
    rmdir "$MNT"
    start_on_mock "$@"
}
expect_closed_to() {
    refuse as "$1" ls "$MNT"
    refuse as "$1" cat "$MNT/wide"
    refuse as "$1" rm "$MNT/run/salaries"
    refuse as "$1" touch "$MNT/new"
}

mock '{"objects": {"run/salaries": {"body": "top secret"},
    "wide": {"body": "w", "headers": {"x-amz-meta-mode": "33279", "x-amz-meta-uid": "1001", "x-amz-meta-gid": "1001"}}}}'
SUDO_UID=alice refuse up_on_mock
expect_text "$STATE/output" "SUDO_UID is not a numeric id"

SUDO_UID=1000 SUDO_GID=1000 start_on_mock --option goosefs.underfs.s3.read.attributes=always
expect "the owner's modes" test "$(stat -c '%a %u:%g' "$MNT"/{.,run,run/salaries} | xargs)" = "700 1000:1000 755 1000:1000 644 1000:1000"
expect "the owner to write" as 1000 tee -a "$MNT/run/salaries" "$MNT"/own{1..20} <<<"top secret" >/dev/null
expect_closed_to 1001
expect "what cp -a does to its target" as 1000 chmod 777 "$MNT"
expect_closed_to 1001

refuse as 1001 goosefs fs cat /run/salaries
expect "a cached file" goosefs fs load /run/salaries
found=$(as 1001 grep -rlsE 'salaries|top secret|testsecret' "$STATE/node" || true)
expect "no state file that other users can read: $found" test -z "$found"
found=$(as 1001 find "$STATE/node" -type s -writable 2>/dev/null || true)
expect "no socket that other users can reach: $found" test -z "$found"

restart --allow-other
expect "another user to write" as 1001 tee -a "$MNT/run/salaries" "$MNT/run/new" <<<more >/dev/null

restart
expect_closed_to 1000
expect "an end" goosefs down --volumes
