# close(2) fails while only the client has a file's attributes, also if the file's writer has ended.
# shellcheck shell=bash
RETRY=5s
# shellcheck source=test/e2e/delegations.sh
. test/e2e/delegations.sh

expect "no false success" run_steps deferred_beyond_writer
expect "an end" goosefs down --volumes --discard-unsaved
