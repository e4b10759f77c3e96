# Processes of one protocol level are replaced one at a time, under readers and writers.
# shellcheck shell=bash

. test/upgrade/load.sh

start_release "$BIN"
start_writing
step true

for n in $(followers_then_leader); do
    step replace_master "$n"
done
for n in "${WORKERS[@]}"; do
    step replace_worker "$n"
done
wait_for 60 "the doctor to find nothing" goosefs fsadmin doctor
step replace_keeper
for id in $(mount_ids); do
    step replace_client "$id"
done
roll_plugin

stop_load
expect_written "$STATE"/{first,second}/local
stop_cluster
