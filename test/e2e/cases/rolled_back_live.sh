# As old_journal_live, but all journals are rolled back, so the masters keep their group.
# shellcheck shell=bash
# shellcheck source=test/e2e/delegations.sh
. test/e2e/delegations.sh

expect "no change of the lost history after a later one" run_steps all_old_journals
expect "an end" goosefs down --volumes --discard-unsaved
