# Other mounts of a bucket, each at $STATE/NAME with the bucket NAME. Sourced, not run.
# shellcheck shell=bash

declare -A PEER_PIDS=()

# rclone is installed by script/setup. The others take part when their programs are on PATH.
installed_peers() {
    local name
    printf rclone
    for name in geesefs juicefs; do
        if command -v "$name" >/dev/null; then
            printf ' %s' "$name"
        fi
    done
}

# run_peer NAME COMMAND...
run_peer() {
    mkdir -p "$STATE/$1"
    AWS_ACCESS_KEY_ID=$STORE_KEY AWS_SECRET_ACCESS_KEY=$STORE_SECRET env -u AWS_CA_BUNDLE "${@:2}" >"$STATE/$1.log" 2>&1 &
    PEER_PIDS[$1]=$!
    wait_for 20 "$1's mount" mountpoint -q "$STATE/$1"
}

mount_rclone() {
    local tool
    tool=$(installed "$RCLONE" stores)
    run_peer rclone "$tool/bin/rclone" mount :s3:rclone "$STATE/rclone" --s3-provider Minio --s3-endpoint "$STORE_URL" --s3-env-auth \
        --config /dev/null --cache-dir "$STATE/rclone-cache" --vfs-cache-mode full --vfs-write-back 1s --transfers 16
}

mount_geesefs() {
    run_peer geesefs geesefs -f --endpoint "$STORE_URL" geesefs "$STATE/geesefs"
}

# With SQLite for its metadata, and without the process that would restart the one that is measured.
mount_juicefs() {
    ACCESS_KEY=$STORE_KEY SECRET_KEY=$STORE_SECRET quietly juicefs format --no-agent --storage minio --bucket "$STORE_URL/juicefs" \
        "sqlite3://$STATE/juicefs.db" bench
    JFS_SUPERVISOR=$$ run_peer juicefs juicefs mount --no-agent --no-usage-report --cache-dir "$STATE/juicefs-cache" \
        "sqlite3://$STATE/juicefs.db" "$STATE/juicefs"
}

mount_null_fuse() {
    run_peer null_fuse "$BIN/test/writes_null_fuse" "$STATE/null_fuse"
}

leave_peers() {
    local pid
    for pid in "${PEER_PIDS[@]}"; do
        kill -TERM "$pid"
        wait "$pid" || true
    done
    PEER_PIDS=()
}
