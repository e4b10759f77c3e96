# The only worker's cache is emptied while the data set is down, so the worker returns as another one, and no master
# remembers the first. The doctor names the unsaved files, though none is uploaded and all listed workers are live.
# shellcheck shell=bash

mkdir "$ORIGIN" "$STATE/mnt"
export GOOSEFS_CONF_DIR=$STATE/node/mnt/goosefs/default/mnt/conf
start() {
    expect "a writable data set" goosefs up --detach --writable \
        --property goosefs.user.file.writetype.default=MUST_CACHE "file://$ORIGIN" "$STATE/mnt"
}
finds_file() {
    goosefs fsadmin doctor >"$STATE/doctor.txt" 2>&1 || true
    grep -q "1 unsaved file(s), such as /model, are only on workers that are away" "$STATE/doctor.txt"
}

start
echo weights >"$STATE/mnt/model"
sync "$STATE/mnt/model"
goosefs down
written=$(find "$STATE/node" -type d -name written)
rm -r "${written%/goosefsworker/*}/goosefsworker"

start
wait_for 120 "the doctor's finding" finds_file
goosefs fs ls / >"$STATE/ls.txt"
expect_text "$STATE/ls.txt" LOST
rm "$STATE/mnt/model"
expect "an empty backlog" goosefs fs persist --timeout 2m /
expect "a healthy data set" goosefs fsadmin doctor
expect "an end" goosefs down --volumes
