# A node that reopens a file all the time does not starve another node's appends.
# shellcheck shell=bash

. script/lib/writable.sh

mkdir -p "$ORIGIN"
start_writable "file://$ORIGIN"
expect "turns for both nodes" timeout 600 python3 -B test/e2e/shared_log.py "$STATE"
expect "an end" goosefs down --volumes
