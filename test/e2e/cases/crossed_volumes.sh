# Renames that the origin's file system refuses with EXDEV: to another volume, and of a directory in an overlay's lower layer.
# shellcheck shell=bash

MNT=$STATE/mnt
mkdir -p "$ORIGIN" "$MNT" "$STATE"/layers
mount -t tmpfs tmpfs "$STATE/layers"
mkdir -p "$STATE"/layers/{lower/{low/deep,tree,volume},upper,work}
for name in low/deep/file tree/file file; do
    echo "$name" >"$STATE/layers/lower/$name"
    chmod 640 "$STATE/layers/lower/$name"
done
mount -t overlay -o "lowerdir=$STATE/layers/lower,upperdir=$STATE/layers/upper,workdir=$STATE/layers/work,redirect_dir=off" overlay "$ORIGIN"
mount -t tmpfs tmpfs "$ORIGIN/volume"

stop_more() {
    umount -l "$ORIGIN" "$STATE/layers" 2>/dev/null || true
}

expect "a data set" goosefs up --detach --writable "file://$ORIGIN" "$MNT"
export GOOSEFS_CONF_DIR=$STATE/node/mnt/goosefs/default/mnt/conf
mv "$MNT/low" "$MNT/renamed"
mv "$MNT/tree" "$MNT/file" "$MNT/volume"
expect "an origin that has all" goosefs fs persist --timeout 1m /

for root in "$ORIGIN" "$MNT"; do
    expect "the new names in $root" diff <(cd "$root" && grep -r . -- * | sort) - <<'LINES'
renamed/deep/file:low/deep/file
volume/file:file
volume/tree/file:tree/file
LINES
done
expect "no old names" test "$(cd "$ORIGIN" && echo *)" = "renamed volume"
expect "the files' modes" test -z "$(find "$ORIGIN" -type f ! -perm 640)"

# Changes that the origin refuses can be taken back: a copy to a full volume, and renames on a read-only one.
fails() { goosefs fs stat "$1" | grep -qi "$2"; }
head -c 2M /dev/urandom >"$MNT/large"
expect "a large file" goosefs fs persist --timeout 1m /
mount -o remount,size=1m "$ORIGIN/volume"
mv "$MNT/large" "$MNT/volume"
wait_for 30 "a full volume" fails /volume/large "no space"
expect "the way back" timeout 30 mv "$MNT/volume/large" "$MNT"
expect "nothing left to do" goosefs fs persist --timeout 1m /

mkdir "$STATE/layers/volume" # for another tool, which may still write
mount --bind "$ORIGIN/volume" "$STATE/layers/volume"
mount -o remount,bind,ro "$ORIGIN/volume"
mv "$MNT/volume/tree" "$MNT/volume/other"
wait_for 30 "a read-only volume" fails /volume/other "read-only"
expect "the old name" timeout 30 mv "$MNT/volume/other" "$MNT/volume/tree"
expect "nothing left to do again" goosefs fs persist --timeout 1m /
expect "the files as before" test "$(stat -c %s "$ORIGIN/large") $(cat "$MNT/volume/tree/file")" = "2097152 tree/file"

# The object that another tool makes between two attempts to copy a hard link is no result of the first.
ln "$MNT/volume/file" "$MNT/volume/link"
wait_for 30 "a refused link" grep -qs "write-back of metadata failed" "$STATE"/node/mnt/log/*master*.log
mkdir "$MNT/newer" # its link comes after the refused one
ln "$MNT/volume/file" "$MNT/newer/link"
expect "a link beside a refused one" goosefs fs persist --timeout 1m /newer
expect "its object" grep -qx file "$ORIGIN/newer/link"
echo theirs >"$STATE/layers/volume/link"
mount -o remount,bind,rw "$ORIGIN/volume"
expect "the end of the attempts" goosefs fs persist --timeout 2m /
expect "the other tool's file" grep -qx theirs "$ORIGIN/volume/link"
expect "an end" goosefs down
stop_more
