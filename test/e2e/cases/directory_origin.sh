# A directory origin whose paths change their type, and whose volume is unmounted for a moment.
# shellcheck shell=bash

MNT=$STATE/mnt
export GOOSEFS_CONF_DIR=$STATE/node/mnt/goosefs/default/mnt/conf
stop_more() { umount -l "$STATE/private" 2>/dev/null || true; }

# A mount can be moved only if its parent is private.
mkdir -p "$MNT" "$STATE/private"
mount -t tmpfs --make-private parent "$STATE/private"
ORIGIN=$STATE/private/origin
AWAY=$STATE/private/away
mkdir "$ORIGIN" "$AWAY"
mount -t tmpfs volume "$ORIGIN"
mkdir "$ORIGIN"/{a,b}
for name in a/x b/x checkpoint gone; do
    echo old >"$ORIGIN/$name"
done
echo one >"$ORIGIN/first"
echo two >"$ORIGIN/second"
touch -r "$ORIGIN/first" "$ORIGIN/second" # so both have the same version
# The record names the outer volume, as if the origin had got its own later.
expect "a writable data set" goosefs up --detach --writable --option "goosefs.origin.volume=$STATE/private" "file://$ORIGIN" "$MNT"

# The client keeps the tickets of these opens, which have the former paths.
: <"$MNT/a/x"
: <"$MNT/b/x"
: <"$MNT/first"
mv "$MNT/first" "$MNT/third"
mv "$MNT/second" "$MNT/first"
mv "$MNT/a/x" "$MNT/a/y"
mkdir "$MNT/a/x"
mv "$MNT/b" "$MNT/c"
echo new >"$MNT/b"
expect "the renames at the origin" goosefs fs persist /
expect "the renamed files" test "$(cat "$MNT"/{a/y,c/x,third})" = $'old\nold\none'

mount --move "$ORIGIN" "$AWAY"
echo new >"$MNT/checkpoint"
rm "$MNT/gone"
waits() { ! goosefs fs persist --timeout 1s / 2>"$STATE/persist.txt" && grep -q "has been unmounted" "$STATE/persist.txt"; }
wait_for 30 "write-back that waits for the volume" waits
expect "nothing in the mount point" test -z "$(ls -A "$ORIGIN")"

mount --move "$AWAY" "$ORIGIN"
expect "write-back after the volume's return" goosefs fs persist /
expect "both changes on the volume" test "$(cat "$ORIGIN/checkpoint")" = new -a ! -e "$ORIGIN/gone"
expect "an end" goosefs down --volumes
umount -R "$STATE/private"
