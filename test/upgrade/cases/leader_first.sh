# From the previous release against the documented order, under readers and writers: a new master
# leads old ones, an old master leads a new one, and new clients write to old workers.
# shellcheck shell=bash

. test/upgrade/load.sh

OLD=$(release_programs "$PREVIOUS_RELEASE")
start_release "$OLD"
start_writing
step true

install_programs "$BIN"
first=$(leader)
second=$((first % 3 + 1))
third=$((second % 3 + 1))
step replace_master "$first"
step make_leader "$first"
roll_plugin
roll_clients
step replace_keeper
step replace_worker 1
step make_leader "$second"
step replace_master "$second"
step make_leader "$third"
step replace_master "$third"
step replace_worker 2

stop_load
expect_written "$STATE"/{first,second}/local
stop_cluster
