# The machine of `goosefs up` loses power under writing programs: its file system is shut down without a flush. After
# the reboot the programs find what they have synced, go on with their files, and the origin gets them.
# shellcheck shell=bash

MNT=$STATE/mnt
DISK=$STATE/node
BOOT_ID=/proc/sys/kernel/random/boot_id
export GOOSEFS_CONF_DIR=$DISK/mnt/goosefs/default/mnt/conf
mkdir "$ORIGIN" "$MNT" "$DISK"
writer=

stop_more() {
    [ -z "$writer" ] || kill -KILL "$writer"
    cp -r "$DISK/mnt/log" "$STATE" 2>/dev/null || true
    umount --quiet "$DISK" || true
    while umount --quiet $BOOT_ID; do :; done
}

start() { expect "a writable data set" goosefs up --detach --writable "file://$ORIGIN" "$MNT"; }
has_steps() { [ -n "$(ls "$RECORDS")" ] && [ -z "$(find "$RECORDS" -type f ! -size "+$1c")" ]; }

# The processes stop first, so none of them sees the disk fail.
reboot_without_sync() {
    local pids
    mapfile -t pids < <(goosefs ps | awk '$3 ~ /^[0-9]+$/ { print $3 }')
    kill -STOP "${pids[@]}"
    xfs_io -x -c shutdown "$DISK"
    kill -KILL "$writer" "${pids[@]}"
    wait "$writer" 2>/dev/null || true
    writer=
    umount -l "$MNT"
    wait_for 60 "an unused disk" umount -R "$DISK"

    cat /proc/sys/kernel/random/uuid >"$IMAGE.boot"
    mount --bind "$IMAGE.boot" $BOOT_ID
    mount -o loop "$IMAGE" "$DISK"
}

for type in ext4 xfs; do
    IMAGE=$STATE/$type.img
    RECORDS=$STATE/$type.records
    mkdir "$RECORDS"
    truncate -s 8g "$IMAGE"
    quietly "mkfs.$type" "$IMAGE"
    umount --quiet "$DISK" || true
    if ! mount -o loop "$IMAGE" "$DISK"; then
        echo "skipped: needs $type and loop devices"
        exit 77
    fi

    start
    python3 test/e2e/power_failure.py write "$MNT/$type" "$RECORDS" &
    writer=$!
    wait_for 120 "steps of all programs" has_steps $((5 + RANDOM % 20))
    reboot_without_sync

    start
    goosefs logs >"$STATE/logs.txt"
    ! grep "mount not recovered" "$STATE/logs.txt" || fail "the keeper takes a reboot for an error"
    expect "the synced bytes on $type" python3 test/e2e/power_failure.py check "$MNT/$type" "$RECORDS"
    expect "write-back" goosefs fs persist --timeout 3m /
    expect "the same files at the origin" diff -r -x '.goosefs-new-*' "$MNT/$type" "$ORIGIN/$type"
    # A file whose create was only in the delegation's lost log is an orphan. No fsync of it had returned.
    expect "an end" goosefs down --volumes --discard-unsaved
done
