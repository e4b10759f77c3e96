# The kernel caches a new file's attributes for a moment. That saves a request, and hides no change from either node.
# shellcheck shell=bash

. script/lib/writable.sh

mkdir -p "$ORIGIN"
start_writable "file://$ORIGIN"
expect "few requests, and true attributes" timeout 300 python3 test/e2e/new_files.py "$STATE/first" "$STATE/second"
expect "an end" goosefs down --volumes
