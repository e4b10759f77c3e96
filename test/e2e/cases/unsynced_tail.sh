# After a power failure the only worker lacks the unsynced end of a closed file. The synced bytes can be copied, the
# error says so, and the origin does not get the short file.
# shellcheck shell=bash

mkdir "$ORIGIN" "$STATE/mnt"
export GOOSEFS_CONF_DIR=$STATE/node/mnt/goosefs/default/mnt/conf
start() {
    expect "a writable data set" goosefs up --detach --writable \
        --property goosefs.user.file.persistence.initial.wait.time=1h "file://$ORIGIN" "$STATE/mnt"
}
names_the_object() {
    goosefs fs stat /log | grep "path at the origin is log"
}
finds_loss() {
    goosefs fsadmin doctor >"$STATE/doctor.txt" 2>&1 || true
    grep -q "Written files are lost" "$STATE/doctor.txt"
}

start
noise 1 300001 >"$STATE/synced"
python3 -c '
import os, sys
fd = os.open(sys.argv[2], os.O_WRONLY | os.O_CREAT)
os.write(fd, open(sys.argv[1], "rb").read())
os.fsync(fd)
os.write(fd, b"x" * 100000)
os.close(fd)
' "$STATE/synced" "$STATE/mnt/log"
sync "$STATE/mnt"
goosefs down
truncate -s -100000 "$(find "$STATE/node" -path '*/written/??/*' -size +300k)"

start
refuse goosefs fs persist --timeout 2m /log
expect_text "$STATE/output" "/log is LOST: no worker has all its bytes. Save what 'dd conv=noerror,sync' reads"
wait_for 120 "the file's path at the origin" names_the_object
expect "no short file at the origin" [ ! -e "$ORIGIN/log" ]
! cat "$STATE/mnt/log" >/dev/null 2>"$STATE/cat.txt" || fail "the mount has shown a short file as whole"
expect_text "$STATE/cat.txt" "Input/output error"
wait_for 60 "the doctor's finding" finds_loss
expect_text "$STATE/doctor.txt" "1 unsaved file(s), such as /log"
for _ in 1 2 3 4 5 6; do # each run asks a random master
    goosefs fs ls -R / >"$STATE/ls.txt"
    expect_text "$STATE/ls.txt" "LOST"
done
! goosefs fs copyToLocal /log "$STATE/local" || fail "copyToLocal has taken a short file for whole"
! goosefs fs cat /log >"$STATE/mnt/copy" 2>"$STATE/cat.txt" || fail "fs cat has taken a short file for whole"
expect "the lost range" grep "from 300001 to its end at 400001" "$STATE/cat.txt"
expect "the synced bytes" cmp "$STATE/synced" "$STATE/mnt/copy"
mv "$STATE/mnt/copy" "$STATE/mnt/log"
expect "an upload" timeout 120 goosefs fs persist /
expect "a healthy data set" goosefs fsadmin doctor
expect "the synced bytes at the origin" cmp "$STATE/synced" "$ORIGIN/log"
expect "an end" goosefs down --volumes
