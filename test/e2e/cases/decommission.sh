# A decommissioned worker can be killed and lose its disk. It has the only copy of a file that the origin never gets.
# shellcheck shell=bash

mkdir "$ORIGIN" "$STATE/mnt"
noise 1 9000000 >"$STATE/kept"
noise 2 300000 >"$ORIGIN/old"
expect "a data set that can be written" goosefs up --writable --workers 2 --detach \
    --option goosefs.user.file.writetype.default=MUST_CACHE "file://$ORIGIN" "$STATE/mnt" >"$STATE/up.txt" 2>&1
export GOOSEFS_CONF_DIR="$STATE/node/mnt/goosefs/default/mnt/conf"
mount_point=$(goosefs fs mount | awk '{ print $3 }')
expect "one copy of each file" goosefs fs updateMount --option goosefs.user.file.replication.durable=1 "$mount_point"

copies() { find "$GOOSEFS_STATE_DIR" -path '*/written/??/*' -size +8000k; }
is_replaced() { goosefs fsadmin report capacity >"$STATE/report" && ! grep -qi decommissioned "$STATE/report"; }

expect "a written file" cp "$STATE/kept" "$STATE/mnt/kept"
expect "one worker with it" [ "$(copies | wc -l)" = 1 ]
disk=$(copies)
disk=${disk%%/goosefsworker/*}
leaves=${disk##*/}
stays=$(goosefs ps | awk -v name="$leaves" '/-worker-/ && $1 != name { print $1 }')
pid=$(goosefs ps | awk -v name="$leaves" '$1 == name { print $3 }')

refuse goosefs fsadmin ufs --mode readOnly "file://$ORIGIN"
expect_text "$STATE/output" "stays writable"
refuse goosefs fsadmin decommissionWorker --addresses "$leaves,$stays"
expect_text "$STATE/output" "no usable worker would be left"

# This reader was told of the former worker, and does not use the kernel's cache.
exec {reader}<"$STATE/mnt/kept"
expect "a worker that can be stopped" goosefs fsadmin decommissionWorker --addresses "$leaves" --wait 60s

goosefs fsadmin doctor >"$STATE/output" 2>&1 || true
expect_text "$STATE/output" "is decommissioned, and still runs"

files=$(find "$disk" -type f | wc -l)
expect "a file of the origin" cmp "$ORIGIN/old" "$STATE/mnt/old"
expect "a new file" cp "$ORIGIN/old" "$STATE/mnt/new"
expect "nothing new on the worker" [ "$(find "$disk" -type f | wc -l)" -le "$files" ]

# `up` starts it again, so its disk is emptied first.
kill -STOP "$pid"
rm -rf --one-file-system "${disk:?}/goosefsworker"
kill -KILL "$pid"

dd iflag=direct bs=1M status=none <&"$reader" >"$STATE/read"
exec {reader}<&-
expect "every byte for the reader" cmp "$STATE/kept" "$STATE/read"
expect "every byte for a new client" cmp "$STATE/kept" <(goosefs fs cat "${mount_point%/}/kept")
expect "a file that the origin still lacks" [ ! -e "$ORIGIN/kept" ]

wait_for 60 "a new worker in its place" is_replaced
goosefs fsadmin doctor >"$STATE/output" 2>&1 || true
expect_text "$STATE/output" "Workers: "
expect "no worker that is missed" [ "$(grep -c 'is lost' "$STATE/output")" = 0 ]

# With all at the origin, the mount can become read-only, and writable again.
expect "all at the origin" goosefs fs persist "$mount_point"
expect "every byte at the origin" cmp "$STATE/kept" "$ORIGIN/kept"
expect "a read-only origin" goosefs fsadmin ufs --mode readOnly "file://$ORIGIN"
refuse touch "$STATE/mnt/later"
expect_text "$STATE/output" "Read-only file system"
expect "a writable origin" goosefs fsadmin ufs --mode readWrite "file://$ORIGIN"
expect "a file again" touch "$STATE/mnt/later"
