# A client and its workers are cut off while the client holds changes that no master has.
# shellcheck shell=bash

. script/lib/writable.sh

mkdir -p "$ORIGIN"
start_writable --workers 2 "file://$ORIGIN"
status=0
timeout 600 python3 test/e2e/delegations.py "$STATE" "$ORIGIN" cut_off_node || status=$?
pkill -CONT -f -- "--properties $STATE/" || true
expect "a loss that is reported" test $status = 0
wait_for 120 "the lost file as an orphan" sh -c 'goosefs fsadmin orphans | grep -q /cut_off_node/'
expect "an end" goosefs down --volumes --discard-unsaved
