# A disk changes a byte of a file's only copy. Once an upload has noticed, the file shows as lost, also after a restart.
# shellcheck shell=bash

mkdir "$ORIGIN" "$STATE/mnt"
export GOOSEFS_CONF_DIR=$STATE/node/mnt/goosefs/default/mnt/conf
start() {
    expect "a writable data set" goosefs up --detach --writable \
        --property goosefs.user.file.writetype.default=MUST_CACHE "file://$ORIGIN" "$STATE/mnt"
}
is_lost() {
    goosefs fs ls / | grep LOST >"$STATE/lost.txt" && [ "$(awk '{ print $NF }' "$STATE/lost.txt")" = /model ]
}
finds_only_loss() {
    ! goosefs fsadmin doctor >"$STATE/doctor.txt" && [ "$(wc -l <"$STATE/doctor.txt")" = 2 ] &&
        grep "has found damaged bytes in 1 of its files" "$STATE/doctor.txt" &&
        grep "no worker has all bytes of 1 unsaved file(s), such as /model" "$STATE/doctor.txt"
}
counts_lost() { # counts_lost N
    curl -fs "$(goosefs ps | grep -o 'http://[^ ]*')metrics" | grep -x "goosefs_master_lost_files $1"
}

start
head -c 2M /dev/zero >"$STATE/mnt/model"
echo intact >"$STATE/mnt/other"
sync "$STATE/mnt/model" "$STATE/mnt/other"
copy=$(find "$STATE/node" -path '*/written/*' -type f -size +2000k)
printf X | dd of="$copy" bs=1 seek=1M conv=notrunc status=none

refuse goosefs fs persist --timeout 2m /model
expect_text "$STATE/output" "/model is LOST"
wait_for 120 "the loss in the listing" is_lost
wait_for 60 "the loss in the alert's metric" counts_lost 1
expect "write-back of the other file" goosefs fs persist --timeout 2m /other
refuse goosefs fs persist --timeout 2m /
expect_text "$STATE/output" "/model is LOST"
wait_for 60 "the damage and the loss as the doctor's only findings" finds_only_loss

goosefs down
start
wait_for 120 "the loss after a restart" is_lost
refuse cat "$STATE/mnt/model"
refuse dd if=/dev/zero of="$STATE/mnt/model" bs=1 count=1 conv=notrunc,fsync status=none
expect "the loss after the refused edit" is_lost
expect "no damaged object" test ! -e "$ORIGIN/model"

echo again >"$STATE/mnt/model"
expect "write-back of the rewritten file" goosefs fs persist --timeout 2m /
expect "its bytes" test "$(cat "$ORIGIN/model" "$ORIGIN/other")" = $'again\nintact'
wait_for 60 "the end of the alert" counts_lost 0
goosefs down
start # which ends the worker's report of damage
wait_for 60 "a healthy data set" goosefs fsadmin doctor
expect "an end" goosefs down --volumes
