# An open file keeps its length when the end of its idle writer times out, and does not show the bytes of a failed write.
# shellcheck shell=bash

. script/lib/writable.sh

mkdir -p "$ORIGIN"
start_writable --property goosefs.user.rpc.retry.max.duration=10s "file://$ORIGIN"
# First, since a leader that was frozen defers takeovers until the keeper has replaced the frozen clients.
expect "a takeover to be reported" python3 -B test/e2e/long_outage.py "$STATE" taken_over
expect "all acknowledged bytes" python3 -B test/e2e/long_outage.py "$STATE" masters_away workers_away refused_write deaf_leader
expect "an end" goosefs down --volumes
