# From the previous release in the order of docs/upgrades.md, under readers and writers.
# shellcheck shell=bash

. test/upgrade/load.sh

OLD=$(release_programs "$PREVIOUS_RELEASE")
start_release "$OLD"
start_writing
step true

# only_finding_is NAME
only_finding_is() {
    local findings
    findings=$(goosefs fsadmin doctor --format json | python3 -c \
        'import json, sys; print(*{row["problem"] for row in json.load(sys.stdin)})')
    [ "$findings" = "$1" ]
}

install_programs "$BIN"
roll_masters
if [ "$("$OLD/goosefs" version)" != "$(goosefs version)" ]; then
    wait_for 60 "the doctor to find that versions differ, and nothing else" only_finding_is versions-differ
fi
roll_workers
wait_for 60 "the doctor to find nothing" goosefs fsadmin doctor
step replace_keeper
roll_clients
roll_plugin

stop_load
expect_written "$STATE"/{first,second}/local
stop_cluster
