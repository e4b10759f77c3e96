# A bucket of an S3 server: every byte compared, and an access key that is replaced under the data set.
# shellcheck shell=bash

program=$(store_program)
# Other cases run beside this one, and pass the usual secret to `goosefs up` as an argument.
STORE_SECRET=secret-of-${STATE##*/}

# Where Secrets are, and what each holds.
export GOOSEFS_SECRETS_DIR="$STATE/secrets"
write_key() {
    mkdir -p "$STATE/secrets"
    printf %s "$STORE_KEY" >"$STATE/secrets/id"
    printf '%s\n' "$STORE_SECRET" >"$STATE/secrets/key"
}

make_mirror "$ORIGIN/mirror/hbase" 20
noise 10 $((8 << 20)) >"$ORIGIN/mirror/hbase/late"
mkdir -p "$STATE/mnt"
write_key
start_store "$program" "$ORIGIN"
options=(--option "fs.s3a.endpoint=$STORE_URL" --option "fs.s3a.access.key=\${file:$STATE/secrets/id}"
    --option "fs.s3a.secret.key=\${file:$STATE/secrets/key}")

refuse goosefs up --option "fs.s3a.endpoint=$STORE_URL" --option fs.s3a.acces.key=x s3://mirror/hbase "$STATE/mnt/hbase"
expect_text "$STATE/output" "did you mean fs.s3a.access.key?"

expect "a bucket that can be read" goosefs up --detach "${options[@]}" s3://mirror/hbase "$STATE/mnt/hbase"
cp -r "$ORIGIN/mirror/hbase" "$STATE/expected"
rm "$STATE/expected/late"
expect "all files but one as they are in the bucket" diff -r --exclude=late "$STATE/expected" "$STATE/mnt/hbase"
ps -ww -eo args= >"$STATE/arguments"
expect_text "$STATE/arguments" "goosefs-worker --properties $STATE/"
! grep -F "$STORE_SECRET" "$STATE/arguments" || fail "a secret is in a command line"

finds() { ! goosefs fsadmin doctor >"$STATE/output" 2>&1 && grep -qF -- "$1" "$STATE/output"; }

stop_store
wait_for 60 "the doctor to miss the server" finds "An origin is unreachable"

# The server takes another key from now on. What is not cached is read with it, without a restart.
STORE_KEY=another-key STORE_SECRET=another-secret
start_store "$program" "$ORIGIN" "${STORE_URL##*:}"
wait_for 60 "the doctor to name the key" finds "An origin rejects the credentials"
write_key
expect "a file that was not read before" cmp "$ORIGIN/mirror/hbase/late" "$STATE/mnt/hbase/late"
wait_for 10 "its request in the server's log" grep -qF /mirror/hbase/late "$STATE/store.log"
