#!/usr/bin/env bash
# bench: GooseFS's Python client: a sequential read beside our own client, and statuses a second from one process
set -euo pipefail
. script/lib/common.sh
. script/lib/bench.sh
. script/lib/goosefs_clients.sh
. script/lib/mirror.sh

# CLIENTS_BENCH_QUICK=1: a quarter of the bytes, and fewer rounds.
BENCH=goosefs-clients
QUICK=${CLIENTS_BENCH_QUICK:-}
MB=$([ -n "$QUICK" ] && echo 256 || echo 1024)
ROUNDS=$([ -n "$QUICK" ] && echo 3 || echo 7)
BIN=build/release

cleanup() {
    if mountpoint -q "$STATE/ours"; then
        goosefs down --volumes --discard-unsaved >&2
    fi
    rm -rf --one-file-system "$STATE"
}

# client ARGUMENT...: of test/clients/speed.py.
client() {
    env -u GOOSEFS_CONF_DIR "$PYTHON" test/clients/speed.py "$@"
}

main() {
    local round
    script/setup --for sdk
    PYTHON=$(clients_python)
    build release programs
    STATE=$(mktemp -d "/dev/shm/goosefs-clients-XXXXXX")
    chmod 711 "$STATE"
    trap cleanup EXIT
    PATH=$PWD/$BIN/bin:$PATH
    export GOOSEFS_STATE_DIR=$STATE/node GOOSEFS_CONF_DIR=$STATE/node/ours/goosefs/default/ours/conf
    mkdir -p "$STATE/origin" "$STATE/ours"
    noise 1 $((MB << 20)) >"$STATE/origin/file"
    goosefs up --detach --property goosefs.sdk.enabled=true --property goosefs.sdk.anonymous.read=true \
        "file://$STATE/origin" "$STATE/ours" >&2
    GOOSEFS_MASTER_ADDR=$(goosefs ps | sed -n 's/^ *export GOOSEFS_MASTER_ADDR=//p')
    export GOOSEFS_MASTER_ADDR
    cat "$STATE/ours/file" >/dev/null
    find_socket

    for round in $(seq "$ROUNDS"); do
        say "round $round of $ROUNDS"
        client read /file >>"$STATE/mine"
        speed "$MB" remote_cat /file >>"$STATE/peers"
        client status /file 5 >>"$STATE/statuses"
    done
    beside sdk_seq_read MiB/s "goosefs fs cat"
    figure "$BENCH" sdk_get_status "$(median <"$STATE/statuses")" 1/s
}

main
