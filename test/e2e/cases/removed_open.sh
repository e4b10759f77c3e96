# An open file that is replaced or removed keeps its changes, and leaves nothing behind when it is closed.
# shellcheck shell=bash

. script/lib/writable.sh

mkdir -p "$ORIGIN/top"
start_writable "file://$ORIGIN"
expect "the changes stay" python3 test/e2e/removed_open.py "$STATE/first/top"
wait_for 30 "an origin without hidden names" has_no_hidden_names
expect_all_records_applied
expect "an end" goosefs down --volumes
