# A dataset restarts without the volume of its directory origin, as after a reboot that starts goosefs first.
# shellcheck shell=bash

MNT=$STATE/mnt
VOLUME=$STATE/volume
DISK=$STATE/disk
ORIGIN=$VOLUME/data
export GOOSEFS_CONF_DIR=$STATE/node/mnt/goosefs/default/mnt/conf
stop_more() { umount -l "$VOLUME" 2>/dev/null || true; }
start() { expect "a start" goosefs up --detach --writable "file://$ORIGIN" "$MNT"; }
waits() {
    ! goosefs fs persist --timeout 1s / 2>"$STATE/persist.txt" &&
        grep -qF "$VOLUME has been unmounted" "$STATE/persist.txt"
}

# The origin's path exists beneath the volume too, and is not empty.
mkdir -p "$MNT" "$ORIGIN" "$DISK/data"
touch "$ORIGIN/stray"
echo old | tee "$DISK"/data/{checkpoint,gone} >/dev/null
mount --bind --make-private "$DISK" "$VOLUME"
start

umount -l "$VOLUME"
echo new >"$MNT/checkpoint"
rm "$MNT/gone"
expect "a stop" goosefs down
start
wait_for 60 "write-back that waits for the volume" waits
expect "nothing new beneath the volume" test "$(ls -A "$ORIGIN")" = stray

mount --bind --make-private "$DISK" "$VOLUME"
expect "write-back after the volume's return" goosefs fs persist --timeout 1m /
expect "both changes on the volume" test "$(cat "$DISK/data/checkpoint")" = new -a ! -e "$DISK/data/gone"

say "the files move off the volume"
umount -l "$VOLUME"
cp -a "$DISK/data/." "$ORIGIN"
echo newer >"$MNT/checkpoint"
refuse goosefs fs updateMount --option goosefs.origin.volume=false /
expect_text "$STATE/output" "is not an absolute path"
expect "a new record" goosefs fs updateMount --option goosefs.origin.volume= /
expect "write-back into the copy" goosefs fs persist --timeout 1m /
expect "the change in the copy" test "$(cat "$ORIGIN/checkpoint")" = newer

say "a mount without a record gets one at the next start"
expect "a stop" goosefs down
before=$(findmnt --noheadings --first-only --output TARGET --target "$STATE")
mount --bind --make-private "$DISK" "$VOLUME"
start
goosefs fs mount >"$STATE/output"
[ "$before" != / ] || before=$VOLUME # else the new record has named the volume of $STATE
expect_text "$STATE/output" "goosefs.origin.volume=$before}"
expect "an end" goosefs down --volumes
umount -l "$VOLUME"
