# Close-to-open holds while workers are unreachable, and a leader that hears none of them drops no closed file.
# shellcheck shell=bash

. script/lib/writable.sh

mkdir -p "$ORIGIN"
start_writable "file://$ORIGIN"
expect "all closed bytes" python3 -B test/e2e/long_outage.py "$STATE" read_beside_append deaf_leader_with_batch
expect "an end" goosefs down --volumes
