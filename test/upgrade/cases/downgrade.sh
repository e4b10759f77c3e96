# A cluster that today's programs began goes back to the previous release, in the reverse order and
# under readers and writers.
# shellcheck shell=bash

. test/upgrade/load.sh

OLD=$(release_programs "$PREVIOUS_RELEASE")
start_release "$BIN"
start_writing
step true

install_programs "$OLD"
roll_plugin
roll_clients
step replace_keeper
# Old masters cannot apply the entries of delegations. `fs count` ends those that are left.
goosefs fs count / >/dev/null
for n in "${MASTERS[@]}"; do
    goosefs "-Dgoosefs.master.rpc.addresses=127.0.0.$n:9200" fsadmin journal checkpoint
done
roll_workers
roll_masters

stop_load
expect_written "$STATE"/{first,second}/local
stop_cluster
