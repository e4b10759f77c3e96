# Common patterns do not cost a call to the masters for each file, and cached answers follow every change.
# shellcheck shell=bash

. script/lib/writable.sh

mkdir -p "$ORIGIN"
GFS_WRITES_LOG=info,client=debug start_writable "file://$ORIGIN"
expect "few calls, and present answers" timeout 600 python3 -B test/e2e/master_calls.py "$STATE"
expect "an end" goosefs down --volumes --discard-unsaved
