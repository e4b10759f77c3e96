# A client dies while it holds changes of a directory that it has never listed.
# shellcheck shell=bash
# shellcheck source=test/e2e/delegations.sh
. test/e2e/delegations.sh

expect "all that was acknowledged" run_steps large_directory
expect_all_records_applied
expect "an end" goosefs down --volumes
