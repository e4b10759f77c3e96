# A worker keeps running without its written files. The masters have to notice that, and replace its copies.
# shellcheck shell=bash

mkdir "$ORIGIN" "$STATE/mnt"
noise 1 900000 >"$STATE/kept"
expect "a data set that can be written" goosefs up --writable --workers 3 --detach \
    --option goosefs.user.file.writetype.default=MUST_CACHE "file://$ORIGIN" "$STATE/mnt" >"$STATE/up.txt" 2>&1
export GOOSEFS_CONF_DIR="$STATE/node/mnt/goosefs/default/mnt/conf"

copies() { find "$GOOSEFS_STATE_DIR" -ignore_readdir_race -path '*/written/??/*' -size +850k; }
has_copies() { [ "$(copies | wc -l)" = "$1" ]; }
names_the_disk() { { goosefs fsadmin doctor 2>&1 || true; } | grep "has a failed disk"; }

expect "a synced file" dd if="$STATE/kept" of="$STATE/mnt/kept" bs=1M conv=fsync status=none
wait_for 60 "two copies" has_copies 2
copy=$(copies | sed -n 1p)
disk=${copy%/written/*}
rm -r "${disk:?}/written"
wait_for 60 "the doctor's finding" names_the_disk
wait_for 60 "a copy on the third worker" has_copies 2
expect "write-back" goosefs fs persist --timeout 2m /
expect "every byte" cmp "$STATE/kept" "$ORIGIN/kept"
