# Files reach the origin, and `fs persist` tells when, while a job goes on changing them.
# shellcheck shell=bash

. script/lib/writable.sh

mkdir -p "$ORIGIN"
start_writable --workers 2 "file://$ORIGIN"
expect "all earlier changes at the origin" timeout 900 python3 -B test/e2e/busy_persist.py "$STATE/first" "$ORIGIN"
expect "an end" goosefs down --volumes
