# Another tool adds a checkpoint, and the origin goes away before the masters have seen it. No job is told that there is none,
# cached files stay readable, and new ones can be written.
# shellcheck shell=bash

MNT=$STATE/mnt
DATA=$ORIGIN/data
export GOOSEFS_CONF_DIR=$STATE/node/mnt/goosefs/default/mnt/conf
mkdir -p "$MNT" "$DATA"/{run,other,empty}
echo 1 | tee "$DATA"/{run,other}/first >/dev/null

fails_with() { # fails_with TEXT COMMAND...
    local said
    ! said=$("${@:2}" 2>&1) && [[ $said == *"$1" ]]
}
start() { # start REFRESH_INTERVAL [OPTION...]
    expect "a dataset" goosefs up --detach --property "goosefs.master.metadata.refresh.interval=$1" "${@:2}" "file://$DATA" "$MNT"
    expect "all files" diff -r "$DATA" "$MNT"
}

say "read-only"
start 1d
mv "$DATA" "$DATA.away"
echo 2 >"$DATA.away/run/second"
wait_for 30 "an error" fails_with "Input/output error" stat "$MNT/run/none"
for name in run/second other/none none run/more-{1..40}; do
    expect "an error for $name" fails_with "Input/output error" stat "$MNT/$name"
done
expect "a cached file" test "$(cat "$MNT/run/first")" = 1
expect "the known names" test "$(ls "$MNT/run")" = first
refuse goosefs fs cat /run/second
expect_text "$STATE/output" "is unavailable"

mv "$DATA.away" "$DATA"
wait_for 30 "the checkpoint" cmp "$DATA/run/second" "$MNT/run/second"
wait_for 30 "a confirmed absence" fails_with "No such file or directory" stat "$MNT/run/none"
expect "a stop" goosefs down --volumes

say "writable"
start 1s --writable
mv "$DATA" "$DATA.away"
echo 3 >"$DATA.away/empty/third"
wait_for 30 "an error for the empty directory" fails_with "Input/output error" ls "$MNT/empty"
expect "a new directory" mkdir "$MNT/run/step"
expect "its listing" ls "$MNT/run/step"
expect "a copy" cp "$MNT/run/first" "$MNT/empty/new.tmp"
expect "a rename" mv "$MNT/empty/new.tmp" "$MNT/empty/new"

mv "$DATA.away" "$DATA"
expect "write-back" goosefs fs persist --timeout 2m /
wait_for 30 "both files" diff -r "$DATA" "$MNT"
expect "an end" goosefs down --volumes

say "a bucket that hangs"
. test/e2e/mock_bucket.sh
stop_more() { kill -KILL "$MOCK_PID"; }
mock '{"objects": {"run/first": {"body": "1"}}}'
expect "a dataset" up_on_mock --property goosefs.master.metadata.refresh.interval=1d
expect "its file" test "$(cat "$MNT/run/first")" = 1
kill -STOP "$MOCK_PID"
wait_for 60 "an error" fails_with "Input/output error" stat "$MNT/run/none"
expect "an error for another name" fails_with "Input/output error" stat "$MNT/run/second"
expect "the cached file" test "$(cat "$MNT/run/first")" = 1
kill -CONT "$MOCK_PID"
wait_for 60 "a confirmed absence" fails_with "No such file or directory" stat "$MNT/run/none"
expect "an end" goosefs down --volumes
