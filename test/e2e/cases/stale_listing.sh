# Files change between opendir and readdir of their directory.
# shellcheck shell=bash

. script/lib/writable.sh

mkdir -p "$ORIGIN"
start_writable "file://$ORIGIN"
expect "the changes stay" python3 test/e2e/stale_listing.py "$STATE/first"
expect "an end" goosefs down --volumes
