# What POSIX says of names, types, permissions and dates, by the crate pjdfstest as a whole.
# shellcheck shell=bash

. script/lib/pjdfstest.sh
program=$(pjdfstest_program)

mkdir -p "$ORIGIN" "$STATE/mnt"
chmod 755 "$ORIGIN" "$STATE/mnt"
expect "a mount that can be written" goosefs up --detach --writable "file://$ORIGIN" "$STATE/mnt"

# Dates are in milliseconds. Remounting is left out: the keeper owns the mount.
expected=$(sed -n 's/^\([a-z_:0-9]*::[a-z_:0-9]*\)  .*/    "\1",/p' test/e2e/pjdfstest.txt)
cat >"$STATE/pjdfstest.toml" <<TOML
[features]
posix_fallocate = {}
rename_ctime = {}
utime_now = {}
utimensat = {}
[settings]
naptime = 0.01
expected_failures = [
$expected
]
[dummy_auth]
entries = [["nobody", "nogroup"], ["daemon", "daemon"]]
TOML
status=0
NO_COLOR=1 RUST_BACKTRACE=0 "$program" -c "$STATE/pjdfstest.toml" -s "$STATE" -p "$STATE/mnt" >"$STATE/pjdfstest.txt" 2>&1 || status=$?
summary=$(grep '^Summary: ' "$STATE/pjdfstest.txt") || fail "pjdfstest did not end: $STATE/pjdfstest.txt"
echo "$summary"
[ $status -eq 0 ] || {
    grep -A 3 -E 'FAILED$|PASSED UNEXPECTEDLY$' "$STATE/pjdfstest.txt" >&2
    fail "another test than those of test/e2e/pjdfstest.txt failed, or one of those passed"
}

# Summary: F failed, S skipped, P passed, E expected failures, T total
read -r _ failed _ _ _ passed _ wrong _ <<<"$summary"
[ $((passed * 100)) -ge $(((passed + failed + wrong) * 95)) ] || fail "less than 95 % passed: $summary"
expect "an end" goosefs down --volumes --discard-unsaved
