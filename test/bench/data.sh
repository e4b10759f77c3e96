#!/usr/bin/env bash
# bench: first reads, models, small files and listings of a mount, beside curl, plain files and a FUSE server in memory
set -euo pipefail
. script/lib/common.sh
. script/lib/bench.sh
. script/lib/mirror.sh

# DATA_BENCH_QUICK=1: a quarter of the bytes, and few files. DATA_BENCH_ONLY="first model": these parts.
# DATA_BENCH_DIR: caches, and what they are compared with, are there; in memory, unless it says otherwise, so that nobody
# else's use of a disk is measured.
BENCH=data
QUICK=${DATA_BENCH_QUICK:-}
PARTS=${DATA_BENCH_ONLY:-first model small packs list random remote}
MB=$([ -n "$QUICK" ] && echo 256 || echo 1024)
FILES=$([ -n "$QUICK" ] && echo 1000 || echo 8000)
ENTRIES=$([ -n "$QUICK" ] && echo 20000 || echo 100000)
ROUNDS=$([ -n "$QUICK" ] && echo 2 || echo 5)
MS=$([ -n "$QUICK" ] && echo 1000 || echo 5000)
SMALL=30000
BIN=build/release
LOAD=$BIN/test/data_load
MEMORY_PID=
KEYS_PID=

cleanup() {
    leave_ours || true
    leave_memory || true
    [ -z "$KEYS_PID" ] || kill "$KEYS_PID" 2>/dev/null || true
    stop_web
    rm -rf --one-file-system "$STATE"
}

# load NAME ARGUMENT...: its figure of that name.
load() {
    local name=$1
    shift
    "$LOAD" "$@" | awk -v name="$name" '$1 == name { print $2 }'
}

# mount_ours ORIGIN [OPTION...]: nothing of it is known or cached.
mount_ours() {
    mkdir -p "$STATE/ours"
    goosefs up --detach "${@:2}" "$1" "$STATE/ours" >&2
    ls "$STATE/ours" >/dev/null
}

leave_ours() {
    if mountpoint -q "$STATE/ours"; then
        goosefs down --volumes --discard-unsaved >&2
    fi
}

mount_memory() {
    mkdir -p "$STATE/memory"
    "$BIN/test/data_memory" "$FILES" "$SMALL" "$STATE/memory" &
    MEMORY_PID=$!
    wait_for 10 "the server in memory" test -e "$STATE/memory/f00000"
}

leave_memory() {
    if [ -n "$MEMORY_PID" ]; then
        umount "$STATE/memory" || umount -l "$STATE/memory"
        wait "$MEMORY_PID" 2>/dev/null || true
        MEMORY_PID=
    fi
}

# touch_memory: memory that is used for the first time is slow on some machines.
touch_memory() {
    dd if=/dev/zero of="$STATE/touched" bs=1M count=$((2 * MB)) status=none
    rm "$STATE/touched"
}

download() {
    local start
    start=$(now_ms)
    curl -fsS -o "$STATE/copy" "http://127.0.0.1:$WEB_PORT/$1"
    awk -v mb="$MB" -v ms=$(($(now_ms) - start)) 'BEGIN { printf "%.1f\n", mb * 1000 / ms }'
    rm "$STATE/copy"
}

# make_models: one file with many names, which are files of their own for a cache.
make_models() {
    local i
    [ -e "$STATE/web/m0.safetensors" ] && return
    say "making a model of $MB MiB"
    mkdir -p "$STATE/web"
    "$LOAD" model "$STATE/web/m0.safetensors" "$MB"
    for i in $(seq $((2 * ROUNDS + 2))); do
        ln "$STATE/web/m0.safetensors" "$STATE/web/m$i.safetensors"
        ln "$STATE/web/m0.safetensors" "$STATE/web/b$i.bin"
    done
}

bench_first() {
    local i
    make_models
    mount_ours "http://127.0.0.1:$WEB_PORT/"
    for i in $(seq "$ROUNDS"); do
        say "first_read, round $i of $ROUNDS"
        touch_memory
        load mib_per_s read "$STATE/ours/b$i.bin" >>"$STATE/mine"
        download m0.safetensors >>"$STATE/peers"
        goosefs fs free "/b$i.bin" >&2
    done
    beside first_read MiB/s curl
    leave_ours
}

bench_model() {
    local i
    make_models
    mount_ours "http://127.0.0.1:$WEB_PORT/"
    for i in $(seq "$ROUNDS"); do
        say "mapped_model, round $i of $ROUNDS"
        touch_memory
        load mib_per_s mapped "$STATE/ours/m$i.safetensors" >>"$STATE/mine"
        load mib_per_s read "$STATE/ours/b$i.bin" >>"$STATE/peers"
        goosefs fs free "/m$i.safetensors" >&2
        goosefs fs free "/b$i.bin" >&2
    done
    beside mapped_model MiB/s sequential
    leave_ours
}

# forget DIR: the kernel knows neither names nor pages there.
forget() {
    "$LOAD" forget "$1" "$FILES"
    echo 2 >/proc/sys/vm/drop_caches
}

# small NAME THREADS PEER DIR [forget]: the same files at both places by turns.
small() {
    local i
    for i in $(seq "$ROUNDS"); do
        [ $# -lt 5 ] || forget "$STATE/ours/one"
        load per_s files "$STATE/ours/one" "$FILES" "$2" >>"$STATE/mine"
        [ $# -lt 5 ] || forget "$4"
        load per_s files "$4" "$FILES" "$2" >>"$STATE/peers"
    done
    beside "$1" 1/s "$3"
}

bench_small() {
    local i
    say "$FILES files of $SMALL bytes"
    mkdir -p "$STATE"/web/small/{one,eight}
    "$LOAD" make "$STATE/web/small/one" "$FILES" "$SMALL"
    "$LOAD" make "$STATE/web/small/eight" "$FILES" "$SMALL"
    mount_ours "http://127.0.0.1:$WEB_PORT/small/"
    ls "$STATE"/ours/{one,eight} >/dev/null
    figure data small_files_cold_1 "$(load per_s files "$STATE/ours/one" "$FILES" 1)" 1/s
    figure data small_files_cold_8 "$(load per_s files "$STATE/ours/eight" "$FILES" 8)" 1/s
    mount_memory
    small small_files_1 1 memory "$STATE/memory" forget
    small small_files_8 8 memory "$STATE/memory" forget
    leave_memory
    small small_files_again_1 1 native "$STATE/web/small/one"
    for i in $(seq "$ROUNDS"); do
        forget "$STATE/ours/one"
        load us stat "$STATE/ours/one" "$FILES" >>"$STATE/mine"
        forget "$STATE/web/small/one"
        load us stat "$STATE/web/small/one" "$FILES" >>"$STATE/peers"
    done
    beside stat_us us native
    leave_ours
}

# The store alone: a worker has 20 to 25 MiB besides.
bench_packs() {
    local name value
    mkdir "$STATE/packs"
    while read -r name value; do
        case $name in
        per_s) figure data worker_1m_fill "$value" 1/s ;;
        mib) figure data worker_1m_mb "$value" MiB ;;
        start_s) figure data worker_1m_start "$value" s ;;
        esac
    done < <("$BIN/test/data_packs" "$STATE/packs" 1000000 1000)
    rm -r "$STATE/packs"
}

seconds() {
    local start
    start=$(now_ms)
    "$@" >/dev/null
    awk -v ms=$(($(now_ms) - start)) 'BEGIN { printf "%.3f\n", ms / 1000 }'
}

bench_list() {
    say "a directory of $ENTRIES entries"
    "$BIN/test/keys" --count "$ENTRIES" >"$STATE/keys" &
    KEYS_PID=$!
    wait_for 10 "the bucket" test -s "$STATE/keys"
    mkdir -p "$STATE/plain"
    (cd "$STATE/plain" && seq -f 'k%09.0f' "$ENTRIES" | xargs touch)
    mount_ours s3://b/ --option "fs.s3a.endpoint=http://127.0.0.1:$(cat "$STATE/keys")" \
        --option fs.s3a.access.key=k --option fs.s3a.secret.key=s
    # `ls` of mount_ours made the names known; the kernel has none of their attributes.
    echo 2 >/proc/sys/vm/drop_caches
    figure data list_100k_first_s "$(seconds ls -l "$STATE/ours")" s native "$(seconds ls -l "$STATE/plain")"
    figure data list_100k_again_s "$(seconds ls -l "$STATE/ours")" s native "$(seconds ls -l "$STATE/plain")"
    leave_ours
    kill "$KEYS_PID"
    KEYS_PID=
    rm -r "$STATE/plain"
}

bench_random() {
    local threads i
    make_models
    mount_ours "http://127.0.0.1:$WEB_PORT/"
    "$LOAD" read "$STATE/ours/b1.bin" >/dev/null
    for threads in 1 16; do
        for i in $(seq "$ROUNDS"); do
            load per_s random "$STATE/ours/b1.bin" "$threads" "$MS" >>"$STATE/mine"
            load per_s random "$STATE/web/b1.bin" "$threads" "$MS" >>"$STATE/peers"
        done
        beside "random_4k_native_ratio_$threads" 1/s native
    done
    leave_ours
}

# curl gets as many cached bytes over TCP.
bench_remote() {
    local i
    make_models
    mount_ours "http://127.0.0.1:$WEB_PORT/"
    "$LOAD" read "$STATE/ours/b1.bin" >/dev/null
    find_socket
    for i in $(seq "$ROUNDS"); do
        speed "$MB" remote_cat /b1.bin >>"$STATE/mine"
        speed "$MB" curl -fsS "http://127.0.0.1:$WEB_PORT/b1.bin" >>"$STATE/peers"
    done
    beside remote_read MiB/s curl
    leave_ours
}

main() {
    local part
    build release programs data_load data_memory data_packs keys
    STATE=$(mktemp -d "${DATA_BENCH_DIR:-/dev/shm}/goosefs-data-XXXXXX")
    chmod 711 "$STATE"
    trap cleanup EXIT
    PATH=$PWD/$BIN/bin:$PATH
    export GOOSEFS_STATE_DIR=$STATE/node GOOSEFS_CONF_DIR=$STATE/node/ours/goosefs/default/ours/conf
    mkdir -p "$STATE/web"
    start_web "$STATE/web" "$STATE/nginx"
    for part in $PARTS; do
        "bench_$part"
    done
}

main
