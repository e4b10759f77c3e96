# A cluster lock ends with its file, also if that is closed while the masters are away.
# shellcheck shell=bash

. script/lib/writable.sh

mkdir -p "$ORIGIN"
start_writable --property goosefs.user.rpc.retry.max.duration=10s "file://$ORIGIN"
expect "a free lock" python3 -B test/e2e/long_outage.py "$STATE" closed_lock
expect "an end" goosefs down --volumes
