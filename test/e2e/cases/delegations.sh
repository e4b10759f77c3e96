# A client, its keeper and a whole node die while the client holds changes that no master has.
# shellcheck shell=bash

. script/lib/writable.sh

stop_more() {
    umount -l "$STATE/first" 2>/dev/null || true
}

mkdir -p "$ORIGIN"
start_writable --workers 2 "file://$ORIGIN"
status=0
timeout 600 python3 test/e2e/delegations.py "$STATE" "$ORIGIN" synced_directory killed_client frozen_client \
    killed_keeper refused_rename killed_node || status=$?
pkill -CONT -f -- "--properties $STATE/" || true
expect "all that was acknowledged" test $status = 0
expect "a leader that has read a log" grep -q "applied the log of a delegation" "$STATE"/node/up/log/up-master-*.log
! grep "had no effect" "$STATE"/node/up/log/up-master-*.log || fail "the masters have refused acknowledged changes"
expect "an end" goosefs down --volumes
