# Each request thread of a writable mount has a buffer of 1 MiB, which a spare thread gives back.
# shellcheck shell=bash

. script/lib/writable.sh

resident_mib() {
    awk '$1 == "RssAnon:" { print int($2 / 1024) }' "/proc/$(client_of first)/status"
}

# A thread parks after a request.
has_shrunk() {
    local now
    now=$(resident_mib)
    peak=$((now > peak ? now : peak))
    stat "$STATE"/first/absent{1..20} 2>/dev/null || true
    [ "$now" -le $((peak - 40)) ]
}

mkdir -p "$ORIGIN"
start_writable --property goosefs.fuse.threads=100 "file://$ORIGIN"
peak=0
wait_for 60 "the client to free 40 MiB" has_shrunk
say "resident: $peak MiB, then $(resident_mib)"
expect "an end" goosefs down --volumes
