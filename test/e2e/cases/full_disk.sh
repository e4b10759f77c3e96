# Other data fills a worker's disk. The doctor says so, and a file whose first write has failed is closed like any other.
# shellcheck shell=bash

mkdir -p "$ORIGIN" "$STATE/up" "$STATE/node/up/disks"
disk=$STATE/node/up/disks
mount -t tmpfs -o size=64M tmpfs "$disk"

stop_more() {
    umount -l "$disk" 2>/dev/null || true
}

doctor_finds_it() {
    ! goosefs fsadmin doctor >"$STATE/doctor.txt" && grep -q "has room for" "$STATE/doctor.txt"
}

expect "a data set" goosefs up --detach --writable "file://$ORIGIN" "$STATE/up"
export GOOSEFS_CONF_DIR=$STATE/node/up/goosefs/default/up/conf
refuse dd if=/dev/zero of="$disk/other" bs=4k
wait_for 60 "the doctor's finding" doctor_finds_it
refuse dd if=/dev/zero of="$STATE/up/refused" bs=3k count=1
expect_text "$STATE/output" "No space left"

# The masters would close it after a minute.
expect "an origin that has all" goosefs fs persist --timeout 40s /
expect "an empty file there" test -f "$ORIGIN/refused" -a ! -s "$ORIGIN/refused"

rm "$disk/other"
wait_for 60 "a healthy data set" goosefs fsadmin doctor
echo again >>"$STATE/up/refused"
expect "an origin that has all" goosefs fs persist --timeout 2m /
expect_text "$ORIGIN/refused" again
expect "an end" goosefs down
stop_more
