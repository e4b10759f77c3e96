#!/usr/bin/env bash
# bench: first reads and listings of a bucket that is far away, beside curl and rclone mount; each driver beside S3's
set -euo pipefail
. script/lib/common.sh
. script/lib/bench.sh
. script/lib/bucket.sh
. script/lib/mirror.sh
. script/lib/wire.sh
. test/bench/origins/drivers.sh

# ORIGINS_BENCH_QUICK=1: a tenth of the objects and bytes. ORIGINS_BENCH_ONLY=drivers: only the comparison of drivers.
QUICK=${ORIGINS_BENCH_QUICK:-}
BIG_MB=$([ -n "$QUICK" ] && echo 128 || echo 1024)
PREFIXES=$([ -n "$QUICK" ] && echo 100 || echo 1000)
SMALL=$([ -n "$QUICK" ] && echo 1000 || echo 8000)
KEYS=$([ -n "$QUICK" ] && echo 100000 || echo 1000000)
BIN=build/release
RCLONE_PID=
WEB_PID=

cleanup() {
    leave_mounts || true
    stop_web
    close_wire
    stop_store
    stop_protocols
    rm -rf --one-file-system "$STATE"
}

# mount_ours BUCKET: a data set that knows and has nothing yet, at $STATE/ours.
mount_ours() {
    mkdir -p "$STATE/ours"
    goosefs up --detach --option "fs.s3a.endpoint=$WIRE_URL" --option "fs.s3a.access.key=$STORE_KEY" \
        --option "fs.s3a.secret.key=$STORE_SECRET" "s3://$1/" "$STATE/ours" >&2
}

mount_rclone() {
    mkdir -p "$STATE/rclone" "$STATE/rclone-cache"
    # With AWS_CA_BUNDLE it does not start.
    env -u AWS_CA_BUNDLE RCLONE_CONFIG=/dev/null RCLONE_S3_ACCESS_KEY_ID=$STORE_KEY RCLONE_S3_SECRET_ACCESS_KEY=$STORE_SECRET \
        rclone mount --s3-provider=Other --s3-endpoint="$WIRE_URL" --vfs-cache-mode=full \
        --cache-dir="$STATE/rclone-cache" ":s3:$1" "$STATE/rclone" 2>"$STATE/rclone.log" &
    RCLONE_PID=$!
    wait_for 20 "rclone's mount" mountpoint -q "$STATE/rclone"
}

leave_mounts() {
    if [ -n "$RCLONE_PID" ]; then
        umount "$STATE/rclone" || umount -l "$STATE/rclone" || true
        wait "$RCLONE_PID" 2>/dev/null || true
        rm -rf --one-file-system "$STATE/rclone-cache"
        RCLONE_PID=
    fi
    if mountpoint -q "$STATE/ours"; then
        goosefs down --volumes --discard-unsaved >&2
    fi
}

# seconds COMMAND...: how long it takes.
seconds() {
    local start
    start=$(now_ms)
    "$@" >/dev/null
    awk -v ms=$(($(now_ms) - start)) 'BEGIN { printf "%.3f\n", ms / 1000 }'
}

per_s() {
    awk -v n="$1" -v s="$2" 'BEGIN { printf "%.1f\n", n / s }'
}

count_files() {
    [ "$(find "$1" -type f | wc -l)" = "$2" ] || fail "$1 does not list $2 files"
}

# read_small DIR THREADS COUNT: files in the order of their names, or shuffled.
read_small() {
    local files=$STATE/names
    [ "$2" = 1 ] || files=$STATE/shuffled
    (cd "$1" && head -n "$3" "$files" | xargs -n 25 -P "$2" cat) | wc -c
}

make_buckets() {
    local i
    say "making objects"
    mkdir -p "$STATE/buckets"/{big,small/d,many}
    head -c "${BIG_MB}M" /dev/urandom >"$STATE/buckets/big/model.bin"
    head -c 30000 /dev/urandom >"$STATE/piece"
    for i in $(seq 10001 $((10000 + SMALL))); do
        cp "$STATE/piece" "$STATE/buckets/small/d/img$i.jpg"
        echo "d/img$i.jpg"
    done >"$STATE/names"
    shuf --random-source="$STATE/piece" "$STATE/names" >"$STATE/shuffled"
    for i in $(seq 1001 $((1000 + PREFIXES))); do
        mkdir "$STATE/buckets/many/p$i"
        (cd "$STATE/buckets/many/p$i" && touch $(seq -f 'o%g' 101 200))
    done
}

bench_listing() {
    local ours
    say "listing $((PREFIXES * 100)) objects, 20 ms away"
    open_wire "$STORE_URL" 20
    mount_ours many
    ours=$(seconds count_files "$STATE/ours" $((PREFIXES * 100)))
    leave_mounts
    mount_rclone many
    # As a speed, so that a ratio above 1 is better.
    figure origins list_100k "$(per_s $((PREFIXES * 100)) "$ours")" 1/s rclone \
        "$(per_s $((PREFIXES * 100)) "$(seconds count_files "$STATE/rclone" $((PREFIXES * 100)))")"
    leave_mounts
    close_wire
}

read_big() {
    dd if="$1/model.bin" of=/dev/null bs=1M status=none
}

bench_big() {
    local ours
    say "reading $BIG_MB MiB, 40 ms away and 20 MB/s for each connection"
    open_wire "$STORE_URL" 40 20
    mount_ours big
    # The directory is known. Within two seconds of the mount the worker has a connection, too.
    ls "$STATE/ours" >/dev/null
    sleep 2
    figure origins first_byte_40ms "$(awk -v s="$(seconds head -c 1 "$STATE/ours/model.bin")" 'BEGIN { print s * 1000 }')" ms
    ours=$(seconds read_big "$STATE/ours")
    leave_mounts
    close_wire
    # curl can't sign for every store: it gets the same file from a web server.
    start_web "$STATE/buckets/big" "$STATE/web"
    open_wire "127.0.0.1:$WEB_PORT" 40 20
    figure origins cold_read_40ms "$(per_s "$BIG_MB" "$ours")" MiB/s curl \
        "$(per_s "$BIG_MB" "$(seconds curl -fsS -o /dev/null "$WIRE_URL/model.bin")")"
    close_wire
    stop_web
}

# bench_small NAME THREADS
bench_small() {
    local ours
    say "reading $SMALL objects of 30 kB, 40 ms away, $2 at a time"
    open_wire "$STORE_URL" 40
    mount_ours small
    ls "$STATE/ours/d" >/dev/null
    ours=$(seconds read_small "$STATE/ours" "$2" "$SMALL")
    leave_mounts
    if [ "$2" = 1 ]; then
        figure origins "$1" "$(per_s "$SMALL" "$ours")" 1/s
    else
        mount_rclone small
        ls "$STATE/rclone/d" >/dev/null
        figure origins "$1" "$(per_s "$SMALL" "$ours")" 1/s rclone \
            "$(per_s 400 "$(seconds read_small "$STATE/rclone" "$2" 400)")"
        leave_mounts
    fi
    close_wire
}

# memory PROGRAM: the most that a process of this bench has for itself, in kB; files that are mapped count as
# the page cache they are.
memory() {
    local pid most=0 kb
    for pid in $(pgrep -f "^$1 .*$GOOSEFS_STATE_DIR/"); do
        kb=$(awk '/^RssAnon/ { print $2 }' "/proc/$pid/status")
        most=$((kb > most ? kb : most))
    done
    echo "$most"
}

bench_million() {
    local master worker first grown
    say "listing a directory of $KEYS objects"
    rm -f "$STATE/keys"
    "$BIN/test/keys" --count "$KEYS" >"$STATE/keys" &
    WIRE_PID=$!
    wait_for 10 "the bucket" test -s "$STATE/keys"
    WIRE_URL=http://127.0.0.1:$(cat "$STATE/keys")
    mount_ours b
    master=$(memory goosefs-master) worker=$(memory goosefs-worker)
    first=$(seconds eval 'ls -f "$STATE/ours" | head -n 100')
    [ "$(ls -f "$STATE/ours" | wc -l)" = $((KEYS + 2)) ] || fail "not all objects are listed"
    grown=$(($(memory goosefs-master) - master + $(memory goosefs-worker) - worker))
    figure origins first_entries_ms "$(awk -v s="$first" 'BEGIN { print s * 1000 }')" ms
    figure origins list_1m_memory_mb "$(awk -v kb="$grown" 'BEGIN { printf "%.1f\n", kb / 1024 }')" MiB
    leave_mounts
    close_wire
}

main() {
    local program
    build release programs far keys
    script/setup --for store
    program=$(store_program)
    command -v rclone >/dev/null || quietly apt-get install -y --no-install-recommends rclone
    state_dir origins-bench
    STATE=$PWD/$STATE
    chmod 711 "$STATE"
    trap cleanup EXIT
    PATH=$PWD/$BIN/bin:$PATH
    export GOOSEFS_STATE_DIR=$STATE/node
    make_buckets
    bench_drivers
    [ "${ORIGINS_BENCH_ONLY:-}" != drivers ] || return 0

    start_store "$program" "$STATE/buckets"
    bench_big
    bench_small cold_small_16 16
    bench_small cold_small_1 1
    bench_listing
    bench_million
}

main
