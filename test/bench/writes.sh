#!/usr/bin/env bash
# bench: small files and programs beside rclone and s3fs, checkpoints beside the native disk, pauses when processes die
set -euo pipefail
. script/lib/common.sh
. script/lib/bench.sh
. script/lib/bucket.sh
. script/lib/node.sh
. script/lib/wire.sh

# WRITES_BENCH_QUICK=1: a quarter of the bytes, and a third of the time. WRITES_BENCH_ONLY="small pauses": these parts.
QUICK=${WRITES_BENCH_QUICK:-}
PARTS=${WRITES_BENCH_ONLY:-programs distant small checkpoints pauses visible}
CHECKPOINT_MB=$([ -n "$QUICK" ] && echo 256 || echo 1024)
SECONDS_EACH=$([ -n "$QUICK" ] && echo 4 || echo 12)
ROUNDS=$([ -n "$QUICK" ] && echo 2 || echo 5)
PROGRAM_ROUNDS=$([ -n "$QUICK" ] && echo 1 || echo 3)
BIN=build/release
LOAD=$BIN/test/writes_load
READER_PID=
. test/stores/tools.sh
. test/bench/writes/programs.sh

cleanup() {
    leave_reader || true
    leave_s3fs || true
    leave_ours || true
    leave_programs || true
    close_wire
    stop_store
    rm -rf --one-file-system "$STATE"
}

mount_ours() {
    mkdir -p "$STATE/ours"
    goosefs up --detach --writable "$@" --option "fs.s3a.endpoint=$STORE_URL" --option "fs.s3a.access.key=$STORE_KEY" \
        --option "fs.s3a.secret.key=$STORE_SECRET" s3://ours/ "$STATE/ours" >&2
}

leave_ours() {
    if mountpoint -q "$STATE/ours"; then
        goosefs down --volumes --discard-unsaved >&2
    fi
}

mount_s3fs() {
    mkdir -p "$STATE/s3fs"
    (umask 077 && echo "$STORE_KEY:$STORE_SECRET" >"$STATE/s3fs.key")
    s3fs peer "$STATE/s3fs" -o url="$STORE_URL" -o use_path_request_style -o passwd_file="$STATE/s3fs.key"
    wait_for 20 "s3fs's mount" mountpoint -q "$STATE/s3fs"
}

leave_s3fs() {
    if mountpoint -q "$STATE/s3fs"; then
        umount "$STATE/s3fs" || umount -l "$STATE/s3fs"
    fi
}

# load NAME ARGUMENT...: its figure of that name.
load() {
    local name=$1
    shift
    "$LOAD" "$@" | awk -v name="$name" '$1 == name { print $2 }'
}

# cpu_us: processor time that the data set's processes have used.
cpu_us() {
    local pid
    for pid in $(goosefs ps | awk '$3 ~ /^[0-9]+$/ { print $3 }'); do
        cat "/proc/$pid/stat" 2>/dev/null || true
    done | awk -v hz="$(getconf CLK_TCK)" '{ sub(/.*\) /, ""); n += $12 + $13 } END { printf "%d\n", n * 1000000 / hz }'
}

# many NAME OPERATION [SIZE]: both mounts by turns, so that what else runs on the machine favours none.
many() {
    local name=$1 what=$2 round before
    shift 2
    : >"$STATE/mine"
    : >"$STATE/peers"
    : >"$STATE/cpu"
    for round in $(seq "$ROUNDS"); do
        say "$name, round $round of $ROUNDS"
        mkdir "$STATE/ours/$what$round" "$STATE/s3fs/$what$round"
        before=$(cpu_us)
        "$LOAD" "$what" "$STATE/ours/$what$round" 16 "$SECONDS_EACH" "$@" >"$STATE/load"
        awk -v us=$(($(cpu_us) - before)) '$1 == "count" { print us / $2 }' "$STATE/load" >>"$STATE/cpu"
        awk '$1 == "per_s" { print $2 }' "$STATE/load" >>"$STATE/mine"
        load per_s "$what" "$STATE/s3fs/$what$round" 16 "$SECONDS_EACH" "$@" >>"$STATE/peers"
    done
    figure writes "$name" "$(median <"$STATE/mine")" 1/s s3fs "$(median <"$STATE/peers")"
    figure writes "${name}_cpu_us" "$(median <"$STATE/cpu")" us
}

bench_small() {
    command -v s3fs >/dev/null || quietly apt-get install -y --no-install-recommends s3fs
    mount_ours
    mount_s3fs
    many small_writes_16 create 30000
    many renames_16 rename
    leave_s3fs
    leave_ours
}

# Small files per second, from the first create until a bucket with a round trip of 40 ms has all; then from the rename of their directory.
bench_distant() {
    local round begin
    open_wire "$STORE_URL" 40
    STORE_URL=$WIRE_URL mount_ours
    export GOOSEFS_CONF_DIR=$GOOSEFS_STATE_DIR/ours/goosefs/default/ours/conf
    create_and_upload "$STATE/ours/distant" 200 >/dev/null # a new leader's write-back waits
    : >"$STATE/mine"
    for round in $(seq "$PROGRAM_ROUNDS"); do
        begin=$EPOCHREALTIME
        create_and_upload "$STATE/ours/distant-$round" "$FILES" >/dev/null
        awk "BEGIN { print $FILES / ($EPOCHREALTIME - $begin) }" >>"$STATE/mine"
    done
    figure writes distant_uploads "$(median <"$STATE/mine")" 1/s
    for round in $(seq "$PROGRAM_ROUNDS"); do
        begin=$EPOCHREALTIME
        mv "$STATE/ours/distant-$round" "$STATE/ours/moved-$round"
        settle ours
        awk "BEGIN { print $FILES / ($EPOCHREALTIME - $begin) }"
    done >"$STATE/mine"
    figure writes distant_moved_objects "$(median <"$STATE/mine")" 1/s
    leave_ours
    close_wire
}

# checkpoints NAME WORKERS: by turns with a file beside the workers' directories.
checkpoints() {
    local round
    mount_ours --workers "$2"
    mkdir -p "$STATE/native"
    : >"$STATE/mine"
    : >"$STATE/peers"
    for round in $(seq 0 "$ROUNDS"); do
        say "$1, round $round of $ROUNDS"
        load mib_per_s checkpoint "$STATE/ours" "$CHECKPOINT_MB" >>"$STATE/mine"
        load mib_per_s checkpoint "$STATE/native" "$CHECKPOINT_MB" >>"$STATE/peers"
    done
    # Memory that is touched for the first time is slow on some machines: the first round does not count.
    sed -i 1d "$STATE/mine" "$STATE/peers"
    figure writes "$1" "$(paste "$STATE/mine" "$STATE/peers" | awk '{ print $1 / $2 }' | median)" ratio
    say "$1: mount $(median <"$STATE/mine") MiB/s, native $(median <"$STATE/peers") MiB/s"
    leave_ours
}

bench_checkpoints() {
    checkpoints checkpoint_native_ratio 1
    checkpoints checkpoint_2_native_ratio 2
}

# pause NAME PROCESS: kills it under a writer. The longest time that one write or sync takes.
pause() {
    local round process pid writer
    : >"$STATE/pauses"
    for round in $(seq "$ROUNDS"); do
        process=$($2)
        pid=$(process_pid "$process")
        say "killing $process, round $round of $ROUNDS"
        "$LOAD" pause "$STATE/ours/log" 4 >"$STATE/load" &
        writer=$!
        sleep 1
        kill -KILL "$pid"
        wait "$writer"
        awk '$1 == "longest_ms" { print $2 }' "$STATE/load" >>"$STATE/pauses"
        wait_for 60 "$process to run again" restarted "$process" "$pid"
    done
    figure writes "$1" "$(median <"$STATE/pauses")" ms
}

leader() {
    goosefs ps | awk '$2 == "leader" { print $1 }'
}

bench_pauses() {
    # With two workers one of them always has all bytes.
    mount_ours --workers 2
    pause writer_pause_client_ms "process_named ours-fuse-"
    pause writer_pause_worker_ms "process_named ours-worker-"
    pause writer_pause_leader_ms leader
    leave_ours
}

leave_reader() {
    if [ -n "$READER_PID" ]; then
        umount "$STATE/reader" || umount -l "$STATE/reader" || true
        wait "$READER_PID" 2>/dev/null || true
        READER_PID=
    fi
}

bench_visible() {
    mount_ours
    mkdir -p "$STATE/reader"
    goosefs-fuse --properties "$(ls "$GOOSEFS_STATE_DIR"/*/run/ours-fuse-*.properties)" mount "$STATE/reader" \
        2>"$STATE/reader.log" &
    READER_PID=$!
    wait_for 20 "the other mount" mountpoint -q "$STATE/reader"
    figure writes visible_ms "$(load visible_ms visible "$STATE/ours" "$STATE/reader" $((ROUNDS * 10)) | median)" ms
    leave_reader
    leave_ours
}

main() {
    local program part
    build release programs writes_load writes_one_directory writes_null_fuse far
    script/setup --for store
    program=$(store_program)
    state_dir writes-bench
    STATE=$PWD/$STATE
    chmod 711 "$STATE"
    trap cleanup EXIT
    PATH=$PWD/$BIN/bin:$PATH
    export GOOSEFS_STATE_DIR=$STATE/node
    mkdir -p "$STATE/buckets/ours" "$STATE/buckets/peer"
    for part in $PARTS; do
        [ "$part" = programs ] || [ -n "$STORE_PID" ] || start_store "$program" "$STATE/buckets"
        "bench_$part"
    done
}

main
