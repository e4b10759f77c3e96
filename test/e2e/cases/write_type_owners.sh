# No user keeps another user's files from the origin.
# shellcheck shell=bash

MNT=$STATE/mnt
export GOOSEFS_CONF_DIR=$STATE/node/mnt/goosefs/default/mnt/conf

as() { setpriv --reuid "$1" --regid "$1" --clear-groups "${@:2}"; }
set_type() { # set_type UID DIR TYPE
    python3 -c 'import os, sys
os.setuid(int(sys.argv[1]))
os.setxattr(sys.argv[2], "user.goosefs.writetype", sys.argv[3].encode())' "$@"
}

mkdir -m 777 "$ORIGIN" "$ORIGIN/scratch"
expect "a writable dataset" goosefs up --detach --writable "file://$ORIGIN" "$MNT"
refuse set_type 1000 "$MNT" MUST_CACHE
expect "a stronger type from the same user" set_type 1000 "$MNT" CACHE_THROUGH
expect "root to weaken it" set_type 0 "$MNT" ASYNC_THROUGH

expect "root's scratch directory" set_type 0 "$MNT/scratch" MUST_CACHE
echo weights >"$MNT/model.pt"
refuse as 1000 mv "$MNT/model.pt" "$MNT/scratch"

as 1000 mkdir "$MNT/own"
expect "a user's scratch directory" set_type 1000 "$MNT/own" MUST_CACHE
as 1000 tee "$MNT/own/kept" <<<temporary
mkdir "$MNT/own/run"
echo weights >"$MNT/own/run/model.pt"
wait_for 60 "root's file at the origin" test -s "$ORIGIN/own/run/model.pt"
expect "the user's file to stay in the cache" test ! -e "$ORIGIN/own/kept"
expect "an end" goosefs down --volumes --discard-unsaved
