# An error makes ext4 read-only under the only copies of dirty files. Readers and the bucket still get every byte.
# shellcheck shell=bash

program=$(store_program)
mkdir -p "$ORIGIN/data" "$STATE"/{disk,mnt,native}
quietly mkfs.ext4 "$STATE/disk.img" 1g
if ! mount -o loop,errors=remount-ro "$STATE/disk.img" "$STATE/disk"; then
    echo "skipped: needs loop devices"
    exit 77
fi
stop_more() { umount "$STATE/disk"; }

start_store "$program" "$ORIGIN"
expect "a writable data set" goosefs up --writable --detach \
    --property "goosefs.worker.tieredstore.level0.dirs.path=$STATE/disk" \
    --option goosefs.user.file.writetype.default=MUST_CACHE --option "fs.s3a.endpoint=$STORE_URL" \
    --option "fs.s3a.access.key=$STORE_KEY" --option "fs.s3a.secret.key=$STORE_SECRET" s3://data/ "$STATE/mnt"
export GOOSEFS_CONF_DIR="$STATE/node/mnt/goosefs/default/mnt/conf"

# write_files PREFIX: the large one is uploaded in parts.
write_files() {
    local size
    for size in 3000 40000000; do
        noise $size $size >"$STATE/native/$1-$size"
        expect "a synced file" dd if="$STATE/native/$1-$size" of="$STATE/mnt/$1-$size" bs=1M conv=fsync status=none
    done
}
names_the_disk() { { goosefs fsadmin doctor 2>&1 || true; } | grep "has a failed disk"; }
is_intact() { goosefs fs cat "/$1" | cmp - "$STATE/native/$1"; }

# The next worker has no descriptors of the first files.
write_files found
worker=$(goosefs ps | awk '$1 ~ /-worker-/ { print $1 }')
pid=$(process_pid "$worker")
kill "$pid"
wait_for 60 "the next worker" restarted "$worker" "$pid"
write_files new

echo test >"/sys/fs/ext4/$(basename "$(findmnt -no SOURCE "$STATE/disk")")/trigger_fs_error"
wait_for 60 "the doctor's finding" names_the_disk
for name in {found,new}-{3000,40000000}; do
    sync "$STATE/mnt/$name" || true # may fail, but must not condemn the copy
    expect "every byte of $name" is_intact "$name"
done
expect "write-back" goosefs fs persist --timeout 1m /
expect "every byte in the bucket" diff -r -x '.sgwtmp' "$STATE/native" "$ORIGIN/data"
