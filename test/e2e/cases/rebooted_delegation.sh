# All workers lose power while a client holds changes that no master has.
# shellcheck shell=bash
# shellcheck source=test/e2e/delegations.sh
. test/e2e/delegations.sh

expect "the intact log, or a loss that is reported" run_steps late_intact_log one_zeroed_log zeroed_logs
umount /proc/sys/kernel/random/boot_id{,,} # one for each step
wait_for 120 "the lost file as an orphan" sh -c 'goosefs fsadmin orphans | grep -q /zeroed_logs/'
expect "an end" goosefs down --volumes --discard-unsaved
