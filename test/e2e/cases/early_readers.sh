# A read-only mount opens or lists files while another mount writes them.
# shellcheck shell=bash

. script/lib/writable.sh

mkdir -p "$ORIGIN"
start_writable "file://$ORIGIN"
mount_read_only
refuse touch "$STATE/read-only/file"
expect "whole files" python3 test/e2e/early_readers.py "$STATE/first" "$STATE/read-only" "$(client_of read-only)"
expect "an end" goosefs down --volumes
