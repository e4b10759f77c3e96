# A cluster that today's programs began goes back to c1dc7b61, in the reverse order and
# under readers and writers, but for the keeper, which holds today's mounts. Then it is upgraded again.
# shellcheck shell=bash

. test/upgrade/load.sh

OLD=$(release_programs c1dc7b61)
start_release "$BIN"
start_writing
step true

# The old client can cache stale pages if its first open of a file races with a write (docs/upgrades.md). The files stay open.
replace_client_between_records() {
    mkdir "$STATE/native.pause"
    wait_for 120 "the records to pause" test -e "$STATE/native.pause/records-0" -a -e "$STATE/native.pause/records-1"
    replace_client "$1"
    cat "$STATE"/first/local/records-[01] >/dev/null
    mv "$STATE/native.pause" "$STATE/paused-$1"
}

install_programs "$OLD"
roll_plugin
each_client replace_client_between_records
# Old masters cannot apply the entries of delegations. `fs count` ends those that are left.
goosefs fs count / >/dev/null
for n in "${MASTERS[@]}"; do
    goosefs "-Dgoosefs.master.rpc.addresses=127.0.0.$n:9200" fsadmin journal checkpoint
done
# An idle writer keeps the tickets that it got before the workers were replaced.
mkfifo "$STATE/go"
{ echo before && cat "$STATE/go"; } | tee "$STATE/native/idle" |
    dd of="$STATE/first/local/idle" bs=1K oflag=sync status=none &
IDLE_PID=$!
wait_for 60 "the idle writer's first line" test -s "$STATE/second/local/idle"
roll_workers
echo after >"$STATE/go"
expect "the idle writer to go on" wait "$IDLE_PID"
roll_masters

# The journal has had delegations, but the new leader must not propose another one to old followers.
install_programs "$BIN"
step replace_master 1
step make_leader 1
roll_workers
roll_clients
expect "no unnamed file, which an old leader could not link" python3 -c '
import errno, os, sys
try:
    os.open(sys.argv[1], os.O_TMPFILE | os.O_WRONLY)
except OSError as e:
    sys.exit(e.errno != errno.EOPNOTSUPP)
sys.exit(1)' "$STATE/first/local"
mkdir "$STATE"/{native,first/local}/again
touch "$STATE"/{native,first/local}/again/{1..50}
step make_leader 2

stop_load
expect_written "$STATE"/{first,second}/local
stop_cluster
