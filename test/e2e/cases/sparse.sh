# Sparse files show their holes to lseek, du, cp and tar, and never where they have data.
# shellcheck shell=bash

. script/lib/writable.sh

mkdir "$ORIGIN"
start_writable --workers 2 "file://$ORIGIN"
mount_read_only
expect "holes as on a local disk" timeout 600 python3 -B test/e2e/sparse.py "$STATE/first" "$STATE/second" "$STATE/read-only"

is_sparse_image() {
    cmp "$STATE/image" "$1" && [ "$(du -k "$1" | cut -f1)" -le 256 ]
}

echo head >"$STATE/image"
truncate -s 20M "$STATE/image"
echo middle >>"$STATE/image"
truncate -s 32M "$STATE/image"
cp "$STATE/image" "$STATE/first/image"
expect "a sparse copy on the mount" is_sparse_image "$STATE/second/image"
cp "$STATE/second/image" "$STATE/copy"
expect "a sparse copy from the mount" is_sparse_image "$STATE/copy"
tar -C "$STATE/second" -cSf "$STATE/image.tar" image
expect "a small archive" [ "$(stat -c %s "$STATE/image.tar")" -le 262144 ]
mkdir "$STATE/first/unpacked"
tar -C "$STATE/first/unpacked" -xf "$STATE/image.tar"
expect "a sparse file from the archive" is_sparse_image "$STATE/second/unpacked/image"
