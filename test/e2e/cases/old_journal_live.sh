# Clients and workers keep running while the masters go back to a journal in which a delegation and a writer have not ended.
# shellcheck shell=bash
# shellcheck source=test/e2e/delegations.sh
. test/e2e/delegations.sh

expect "no change of the lost history after a later one" run_steps old_journal
expect "an end" goosefs down --volumes --discard-unsaved
