# An open file that is replaced or removed keeps its changes, and leaves nothing behind when it is closed.
# shellcheck shell=bash

. script/lib/writable.sh

has_no_hidden_names() {
    goosefs fs persist / && [ -z "$(find "$ORIGIN" -name '.goosefs.open-*')" ]
}

mkdir -p "$ORIGIN/top"
start_writable "file://$ORIGIN"
expect "the changes stay" python3 test/e2e/removed_open.py "$STATE/first/top"
wait_for 30 "an origin without hidden names" has_no_hidden_names
! grep "had no effect" "$STATE"/node/up/log/up-master-*.log || fail "the masters have refused acknowledged changes"
expect "an end" goosefs down --volumes
