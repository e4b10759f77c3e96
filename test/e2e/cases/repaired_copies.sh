# A worker comes back with its id, but one dirty file is missing, one is short, and one has no header. The copies are repaired, so
# the files survive the loss of the other worker.
# shellcheck shell=bash

mkdir "$ORIGIN" "$STATE/mnt" "$STATE/native"
export GOOSEFS_CONF_DIR="$STATE/node/mnt/goosefs/default/mnt/conf"
start() {
    expect "a writable data set" goosefs up --writable --workers 2 --detach \
        --option goosefs.user.file.writetype.default=MUST_CACHE "file://$ORIGIN" "$STATE/mnt"
}
copies() { find "$1" -ignore_readdir_race -path '*/written/??/*' -size +850k ! -name '*.damaged' "${@:2}"; }
has_copies() { [ "$(copies "$GOOSEFS_STATE_DIR" | wc -l)" = "$1" ]; }

start
for n in 1 2 3; do
    noise $n 900000 >"$STATE/native/$n"
    expect "a synced file" dd if="$STATE/native/$n" of="$STATE/mnt/$n" bs=1M conv=fsync status=none
done
wait_for 60 "two copies of each file" has_copies 6
goosefs down

mapfile -t disks < <(find "$GOOSEFS_STATE_DIR" -type d -name written)
mapfile -t files < <(copies "${disks[0]}")
rm "${files[0]}"
truncate -s -100000 "${files[1]}"
noise 4 8192 | dd of="${files[2]}" conv=notrunc status=none
start
wait_for 60 "the repair" has_copies 6
goosefs down

copies "${disks[1]}" -delete
start
expect "write-back" goosefs fs persist --timeout 2m /
expect "every byte" diff -r "$STATE/native" "$ORIGIN"
