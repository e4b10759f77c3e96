# An upload reaches the bucket while its directory is being removed, after its worker has died: the directory goes all the same.
# shellcheck shell=bash

program=$(store_program)

MNT="$STATE/mnt/hbase"
BUCKET="$ORIGIN/data"
mkdir -p "$BUCKET" "$MNT"
start_store "$program" "$ORIGIN"
PORT=$(free_port)
python3 test/support/late_put.py "$PORT" "${STORE_URL##*:}" /slow "$STATE" &
LATE_PID=$!
stop_more() { kill "$LATE_PID" 2>/dev/null || true; }
wait_for 10 "the way to the server" curl -sS -o /dev/null "http://127.0.0.1:$PORT/"
# The masters are not to notice the changes at the origin by themselves.
expect "a bucket that can be written" goosefs up --writable --detach --property goosefs.user.file.metadata.sync.interval=-1 \
    --option "fs.s3a.endpoint=http://127.0.0.1:$PORT" \
    --option "fs.s3a.access.key=$STORE_KEY" --option "fs.s3a.secret.key=$STORE_SECRET" s3://data "$MNT"

mkdir -p "$MNT/d/e"
wait_for 60 "the directories" [ -d "$BUCKET/d/e" ]
echo hello >"$MNT/d/e/slow"
wait_for 60 "the first upload" [ -e "$STATE/held" ]
pkill -KILL -f -- "goosefs-worker --properties $GOOSEFS_STATE_DIR/"
wait_for 60 "the upload by a worker that was started anew" [ -e "$BUCKET/d/e/slow" ]
expect "an origin that has all" timeout 120 goosefs fs persist /

rm -r "$MNT/d"
wait_for 60 "the removal at the bucket" [ ! -e "$BUCKET/d/e/slow" ]
touch "$STATE/release"
wait_for 60 "the first upload, which comes late" [ -s "$STATE/answer" ]
wait_for 120 "a bucket without the directory" [ ! -e "$BUCKET/d" ]
expect "a new listing" goosefs fs loadMetadata -R -F /
expect "a mount without the directory" [ ! -e "$MNT/d" ]

echo new >"$MNT/d"
expect "a file of that name" timeout 120 goosefs fs persist /
expect "its bytes" grep -qx new "$BUCKET/d"
