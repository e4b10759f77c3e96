# A directory origin keeps its modes and owners, also those of its root.
# shellcheck shell=bash

MNT=$STATE/mnt
export GOOSEFS_CONF_DIR=$STATE/node/mnt/goosefs/default/mnt/conf

as() { setpriv --reuid "$1" --regid "$1" --clear-groups "${@:2}"; }
access_of() { (cd "$1" && stat -c '%n %a %u:%g' . bin bin/* home home/*); }
expect_same_access() { expect "the origin's modes and owners" diff <(access_of "$ORIGIN") <(access_of "$MNT"); }

mkdir -p "$ORIGIN"/{bin,home}
echo "echo hello" >"$ORIGIN/bin/nightly.sh"
echo notes | tee "$ORIGIN/home/notes" >"$ORIGIN/shared"
chmod 755 "$ORIGIN/bin/nightly.sh"
chmod 600 "$ORIGIN/home/notes"
chown -R 1000:1000 "$ORIGIN/home"
# user::rw- user:1002:r-- group::--- mask::r-- other::---, which stat(2) shows as 640.
chgrp 1001 "$ORIGIN/shared"
python3 -c 'import os, struct, sys
acl = [(1, 6, -1), (2, 4, 1002), (4, 0, -1), (16, 4, -1), (32, 0, -1)]
os.setxattr(sys.argv[1], "system.posix_acl_access", struct.pack("<I", 2) + b"".join(struct.pack("<HHi", *e) for e in acl))' "$ORIGIN/shared"

chmod 700 "$ORIGIN"
expect "a read-only dataset" goosefs up --detach "file://$ORIGIN" "$MNT"
expect_same_access
refuse as 1000 ls "$MNT"
expect "an end" goosefs down --volumes

chmod 755 "$ORIGIN"
expect "a writable dataset" goosefs up --detach --writable --property goosefs.user.file.persistence.initial.wait.time=10m \
    --property goosefs.master.metadata.refresh.interval=1s "file://$ORIGIN" "$MNT"
expect_same_access
refuse as 1000 tee -a "$MNT/bin/nightly.sh" </dev/null
refuse as 1000 rm -f "$MNT/shared"
refuse as 1001 cat "$MNT/home/notes"
refuse as 1001 cat "$MNT/shared"

expect "an edit by the owner" as 1000 tee -a "$MNT/home/notes" <<<more
expect "a rename" as 1000 mv "$MNT/home/notes" "$MNT/home/renamed"
expect "write-back" goosefs fs persist /
expect "the owner under the new name" test "$(stat -c '%a %u:%g' "$ORIGIN/home/renamed")" = "600 1000:1000"

as 1000 tee "$MNT/home/report" <<<public
expect "write-back" goosefs fs persist /
(umask 077 && echo private >"$STATE/report")
mv "$STATE/report" "$ORIGIN/home/report"
is_replaced() { [ "$(cat "$MNT/home/report")" = private ]; }
wait_for 60 "another program's file under that name" is_replaced
refuse as 1000 cat "$MNT/home/report"

# What was made through the mount follows a chmod or chown at the origin, and keeps what the origin does not store.
mkdir "$MNT/made"
echo text | tee "$MNT"/{made/file,given} >"$MNT/set-id"
chown 1000 "$MNT/given"
chmod 600 "$MNT/given"
chmod 4755 "$MNT/set-id"
expect "write-back" goosefs fs persist /
chmod 700 "$ORIGIN/made"
chown 1001 "$ORIGIN/given"
expect "a new listing" goosefs fs loadMetadata -R -F /
refuse as 1000 cat "$MNT/made/file"
refuse as 1000 cat "$MNT/given"
expect "the set-user-ID bit" test "$(stat -c %a "$MNT/set-id")" = 4755

is_closed() { ! as 1000 ls "$MNT" >/dev/null 2>&1; }
chmod 700 "$ORIGIN"
wait_for 60 "the root to follow its origin" is_closed
expect "an end" goosefs down --volumes
