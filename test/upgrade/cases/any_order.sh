# Workers, masters and clients are killed, and come back in any order, several at a time. No call fails, and no acknowledged write
# is lost. For GFS_WRITES_SECONDS [30], with GFS_WRITES_WORKERS [2]; the same again with GFS_WRITES_SEED.
# shellcheck shell=bash

. test/upgrade/load.sh

seed=${GFS_WRITES_SEED:-$RANDOM}
RANDOM=$seed
mapfile -t WORKERS < <(seq "${GFS_WRITES_WORKERS:-2}")
say "GFS_WRITES_SEED=$seed"

pause() { sleep "$((RANDOM % 4 == 0)).$((RANDOM % 5))"; }

# Reorders the array "names".
shuffle() {
    local i k name
    for i in "${!names[@]}"; do
        k=$((RANDOM % (i + 1))) name=${names[i]}
        names[i]=${names[k]} names[k]=$name
    done
}

kill_servers() {
    local name
    for name; do
        kill -KILL "${PIDS[$name]}"
        wait "${PIDS[$name]}" 2>/dev/null || true
    done
}

take_down() {
    case $1 in
    worker-*) kill_servers "$1" ;;
    masters) kill_servers "${MASTERS[@]/#/master-}" ;;
    *) kill -KILL "$(client_pid "$1")" ;;
    esac
}

# The keeper restarts clients.
bring_up() {
    local n
    case $1 in
    worker-*) start "$1" worker "${1#*-}" ;;
    masters) for n in "${MASTERS[@]}"; do start "master-$n" master "$n"; done ;;
    esac
}

# each ACTION
each() {
    local name
    shuffle
    for name in "${names[@]}"; do
        echo "$(date +%FT%T.%3NZ) $1 $name" >>"$STATE/log/order.log"
        "$1" "$name"
        pause
    done
}

has_recovered() {
    is_serving first && is_serving second &&
        { [ "$STATE/native/1" -nt "$STATE/log/order.log" ] || grep ^WRONG "$STATE/log/ledger.log"; }
}

install_programs "$BIN"
start_masters
start_workers
start_keeper
mkdir "$STATE/local" "$STATE/native"
goosefs fs mount /local "file://$STATE/local"
mount_client first --writable
mount_client second --writable
start ledger python3 -B test/upgrade/ledger.py "$STATE"/{first/local,second/local,native} "$seed"

until=$((SECONDS + ${GFS_WRITES_SECONDS:-30}))
while [ $SECONDS -lt $until ]; do
    wait_for 100 "the writers to go on" has_recovered
    ! grep ^WRONG "$STATE/log/ledger.log" || fail "the writers saw an error"
    pause
    names=("${WORKERS[@]/#/worker-}" masters first second)
    shuffle
    names=("${names[@]:RANDOM % 3}")
    each take_down
    each bring_up
done

stop ledger
goosefs fs persist --timeout 2m /
find "$STATE/local" -name '.goosefs-new-*' -delete # of killed uploads
expect_written "$STATE/first/local" "$STATE/second/local"
stop_cluster
