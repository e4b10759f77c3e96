# The supervisor of a dataset with keys from the environment is killed. A shell without keys must not restart anything.
# shellcheck shell=bash
# shellcheck source=test/e2e/mock_bucket.sh
. test/e2e/mock_bucket.sh

unset "${!AWS_@}"
up() { HOME=$STATE goosefs up --detach --writable --option "fs.s3a.endpoint=$MOCK" "$@" s3://data/ "$MNT"; }
up_with_keys() { AWS_ACCESS_KEY_ID=testkey AWS_SECRET_ACCESS_KEY=testsecret up; }
up_with_options() { up --option fs.s3a.access.key=testkey --option fs.s3a.secret.key=testsecret; }
servers() { goosefs ps | awk '$1 ~ /^mnt-(master|worker)-/ { print $1, $3 }'; }
has_no_supervisor() { [ "$(goosefs ps | awk '$1 == "supervisor" { print $2 }')" = stopped ]; }
kill_supervisor() {
    kill -KILL "$(goosefs ps | awk '$1 == "supervisor" { print $3 }')"
    wait_for 20 "the supervisor's end" has_no_supervisor
}

expect "a dataset" up_with_keys
before=$(servers)
expect "three masters and a worker" test "$(grep -c ' [0-9]' <<<"$before")" = 4
kill_supervisor

refuse up
expect_text "$STATE/output" "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"
expect "the same processes after the refusal" test "$(servers)" = "$before"
echo checkpoint >"$MNT/model.pt"
expect "write-back with the keys" goosefs fs persist /
expect "the object" has_objects model.pt

expect "a shell with the keys to take over" up_with_keys
expect "the processes adopted" test "$(servers)" = "$before"

expect "an end" goosefs down
expect "other credentials after down" up_with_options
kill_supervisor
expect "no need for the variables any more" up_with_options
