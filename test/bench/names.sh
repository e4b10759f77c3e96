#!/usr/bin/env bash
# bench: ten million files: time to list them, disk for each, restart and failover of the masters
set -euo pipefail
. script/lib/common.sh
. script/lib/bench.sh
. script/lib/node.sh
. script/lib/writable.sh

# NAMES_BENCH_FILES=10000000: the origin has them in directories of 100,000.
FILES=${NAMES_BENCH_FILES:-10000000}
EACH=100000
ROUNDS=${NAMES_BENCH_ROUNDS:-5}
# `goosefs up` doubles its pause before each start of a process that has not run for long (STABLE_NS in goosefs/up/child.c).
STABLE_S=61
BIN=build/release
KEYS_PID=

cleanup() {
    if mountpoint -q "$STATE/mount"; then
        goosefs down --volumes --discard-unsaved >&2 || true
    fi
    [ -z "$KEYS_PID" ] || kill "$KEYS_PID"
    rm -rf --one-file-system "$STATE"
}

# longest_pause SECONDS: the longest time in ms that making or removing a directory takes.
longest_pause() {
    python3 - "$STATE/mount" "$1" <<'PYTHON'
import os, sys, time

path, end, longest = sys.argv[1] + "/pause", time.monotonic() + float(sys.argv[2]), 0
while time.monotonic() < end:
    begin = time.monotonic()
    os.mkdir(path)
    os.rmdir(path)
    longest = max(longest, time.monotonic() - begin)
print(longest * 1000)
PYTHON
}

restart() {
    local pid before
    before=$(now_ms)
    for pid in $(pgrep -f "^goosefs-master .*$GOOSEFS_STATE_DIR/"); do kill -KILL "$pid"; done
    wait_for 120 "the masters to answer" goosefs fs stat /part-00001/image-000000001.jpg
    awk -v ms="$(($(now_ms) - before))" 'BEGIN { print ms / 1000 }'
}

main() {
    local before bytes round leader writer
    build release programs keys
    state_dir names-bench
    STATE=$PWD/$STATE
    chmod 711 "$STATE"
    trap cleanup EXIT
    use_binaries "$BIN/bin"
    export GOOSEFS_CONF_DIR="$STATE/node/mount/goosefs/default/mount/conf"
    "$BIN/test/keys" --count "$EACH" --directories "$((FILES / EACH))" >"$STATE/keys" &
    KEYS_PID=$!
    wait_for 10 "the bucket" test -s "$STATE/keys"
    mkdir -p "$STATE/mount"
    goosefs up --detach --writable --option "fs.s3a.endpoint=http://127.0.0.1:$(cat "$STATE/keys")" \
        --option fs.s3a.access.key=any --option fs.s3a.secret.key=any s3://b/ "$STATE/mount" >&2

    say "listing $FILES files"
    before=$(now_ms)
    goosefs fs ls / >/dev/null
    seq -f "/part-%05g" 0 "$((FILES / EACH - 1))" | xargs -n 1 goosefs fs loadMetadata >/dev/null
    figure names list_10m_s "$((($(now_ms) - before) / 1000))" s
    bytes=$(($(du -sk "$STATE/node/mount/pods/default/mount-master-0" | cut -f 1) * 1024))
    figure names inode_bytes "$((bytes / FILES))" bytes
    find "$STATE/node/mount/pods/default/mount-master-0" -maxdepth 2 -type d -exec du -sm {} \; >&2

    for round in $(seq "$ROUNDS"); do
        say "killing the leader, round $round of $ROUNDS"
        longest_pause 4 >>"$STATE/pauses" &
        writer=$!
        sleep 1
        leader=$(process_pid "$(goosefs ps | awk '$2 == "leader" { print $1 }')")
        kill -KILL "$leader"
        wait "$writer"
        sleep 5
    done
    figure names failover_10m_ms "$(median <"$STATE/pauses")" ms

    for round in $(seq "$ROUNDS"); do
        say "killing all masters, round $round of $ROUNDS"
        sleep "$STABLE_S"
        restart >>"$STATE/restarts"
    done
    figure names restart_10m_s "$(median <"$STATE/restarts")" s
}

main
