# From the previous release by the steps of docs/upgrades.md, under readers and writers.
# shellcheck shell=bash

. test/upgrade/load.sh

replace_together() {
    local id
    for id in $(mount_ids); do
        replace_client "$id"
    done
    stop_workers
    stop_masters
    start_masters
    start_workers
}

start_release "$(release_programs "$PREVIOUS_RELEASE")"
start_writing
step true

# As on Kubernetes, the new keeper and plugin serve the old clients for a while.
install_programs "$BIN"
step replace_keeper
roll_plugin
step replace_together
wait_for 60 "the doctor to find nothing" goosefs fsadmin doctor

stop_load
expect_written "$STATE"/{first,second}/local
stop_cluster
