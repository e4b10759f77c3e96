# A node that reopens a file all the time neither starves another node's appends nor leaves its readers behind.
# shellcheck shell=bash

. script/lib/writable.sh

mkdir -p "$ORIGIN"
start_writable "file://$ORIGIN"
mount_read_only
expect "turns for writers, and current bytes for readers" timeout 600 python3 -B test/e2e/shared_log.py "$STATE"
expect "an end" goosefs down --volumes
