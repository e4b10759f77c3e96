# An upload reaches the bucket when its worker is dead and its file has got another name: nothing stays under the old one.
# shellcheck shell=bash

program=$(store_program)

MNT="$STATE/mnt/hbase"
BUCKET="$ORIGIN/data/hbase"
mkdir -p "$BUCKET" "$MNT"
echo "as it was" >"$BUCKET/known"
start_store "$program" "$ORIGIN"
PORT=$(free_port)
python3 test/support/late_put.py "$PORT" "${STORE_URL##*:}" /checkpoint.new "$STATE" &
LATE_PID=$!
stop_more() { kill "$LATE_PID" 2>/dev/null || true; }
wait_for 10 "the way to the server" curl -sS -o /dev/null "http://127.0.0.1:$PORT/"
# The masters are not to notice the changes at the origin by themselves.
expect "a bucket that can be written" goosefs up --writable --detach --property goosefs.user.file.metadata.sync.interval=-1 \
    --option "fs.s3a.endpoint=http://127.0.0.1:$PORT" \
    --option "fs.s3a.access.key=$STORE_KEY" --option "fs.s3a.secret.key=$STORE_SECRET" s3://data/hbase "$MNT"

echo hello >"$MNT/checkpoint.new"
wait_for 60 "the first upload" [ -e "$STATE/held" ]
pkill -KILL -f -- "goosefs-worker --properties $GOOSEFS_STATE_DIR/"
wait_for 60 "the upload by a worker that was started anew" [ -e "$BUCKET/checkpoint.new" ]
mv "$MNT/checkpoint.new" "$MNT/checkpoint"
expect "the file under its new name" timeout 120 goosefs fs persist /
expect "its bytes" grep -qx hello "$BUCKET/checkpoint"
wait_for 60 "nothing under the old name" [ ! -e "$BUCKET/checkpoint.new" ]

touch "$STATE/release"
# The leader may remove it again before anybody sees it.
wait_for 60 "the first upload, which comes late" grep -q 200 "$STATE/answer"
wait_for 120 "nothing under the old name again" [ ! -e "$BUCKET/checkpoint.new" ]
expect "the file" grep -qx hello "$MNT/checkpoint"
