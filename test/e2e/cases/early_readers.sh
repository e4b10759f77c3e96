# A read-only mount opens or lists files while another mount writes them.
# shellcheck shell=bash

. script/lib/writable.sh

mkdir -p "$ORIGIN" "$STATE/reader"
start_writable "file://$ORIGIN"
sed 's/^goosefs.fuse.writable=.*/goosefs.fuse.writable=false/' "$STATE/mount.properties" >"$STATE/reader.properties"
chmod 644 "$STATE/reader.properties"
expect "the read-only mount" keeperctl mount --log "$STATE/reader.log" reader "$STATE/reader" -- \
    "$(command -v goosefs-fuse)" --properties "$STATE/reader.properties" "$STATE/reader"
refuse touch "$STATE/reader/file"
expect "whole files" python3 test/e2e/early_readers.py "$STATE/first" "$STATE/reader"
expect "an end" goosefs down --volumes
