# From release 119fcce4, whose data protocol has no tickets, by the steps of docs/upgrades.md and
# under readers. Peers that are too old say so.
# shellcheck shell=bash

. test/upgrade/load.sh

OLD=$(release_programs 119fcce4)
IMPATIENT=-Dgoosefs.user.rpc.retry.max.duration=2s
CHANGING=$STATE/web/early/changing

mkdir -p "${CHANGING%/*}"
pattern 30 200000 >"$CHANGING"
start_release "$OLD"
step true

# That release has one node for all versions of a file. Two versions stay open over the upgrade, the
# first one with a backing file where the kernel has passthrough.
opens_changed_file() {
    cmp "$CHANGING" "$TARGET/hbase/early/changing"
}
wait_for 30 "the first version" opens_changed_file
exec {first_version}<"$TARGET/hbase/early/changing"
pattern 31 300000 >"$CHANGING"
goosefs fs ls -f /hbase/early >/dev/null
wait_for 90 "the second version" opens_changed_file
exec {second_version}<"$TARGET/hbase/early/changing"

expect_refusal "too old" "$BIN/goosefs" "$IMPATIENT" fs cat /hbase/cold

replace_all_masters() {
    stop_masters
    start_masters
}

# Readers wait from the first of these commands to the last.
replace_clients_and_workers() {
    replace_client default.hbase
    expect_refusal "too old" goosefs "$IMPATIENT" fs cat /hbase/cold
    for n in "${WORKERS[@]}"; do
        replace_worker "$n"
    done
}

install_programs "$BIN"
step replace_all_masters
step replace_keeper
roll_plugin
step replace_clients_and_workers

client=$(client_pid default.hbase)
expect "the present version of a file whose former one is open" opens_changed_file
expect "the version that was opened" cmp "$CHANGING" - <&"$second_version"
exec {first_version}<&- {second_version}<&-
expect "the present version after the last close" opens_changed_file

expect_refusal "the client is too old" "$OLD/goosefs" "$IMPATIENT" fs cat /hbase/cold
expect "a warning of a worker" grep -q "WARN.*the client is too old" "$STATE"/log/worker-*.log

stop_load
expect "a client that has survived the release of old handles" test "$(client_pid default.hbase)" = "$client"

say "an old master stops at the first journal entry of a new leader that it does not know"
stop master-3
rm -r "$STATE/master-3/metastore"
install_programs "$OLD" goosefs-master
expect_refusal "newer version" master 3
stop_cluster
