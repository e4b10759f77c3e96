# A client and its workers are cut off while the client holds changes that no master has.
# shellcheck shell=bash

WORKERS=3 # a leader that hears no worker waits much longer
# shellcheck source=test/e2e/delegations.sh
. test/e2e/delegations.sh

expect "a loss that is reported" run_steps cut_off_node
wait_for 120 "the lost file as an orphan" sh -c 'goosefs fsadmin orphans | grep -q /cut_off_node/'
expect "an end" goosefs down --volumes --discard-unsaved
