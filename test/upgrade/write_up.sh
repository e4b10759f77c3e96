# Writes the fixture `up`: a data set that was stopped while its origin lacked changes.
# shellcheck shell=bash

. test/upgrade/up.sh

install_programs "$BIN"
local_tree "$STATE/local"
up_writable
same_tree "$STATE/local" "$STATE/data"
mv "$STATE/local" "$STATE/local.away"
early_changes "$STATE/data"
late_changes "$STATE/data"
goosefs down
expect "a note of what the origin lacks" test -e "$STATE/up/data/unsaved"
# Certificates would expire in the fixture, and private keys do not belong in a repository.
rm -r "$STATE/up/data/tls"
