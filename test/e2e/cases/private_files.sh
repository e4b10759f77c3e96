# A private file of a directory origin stays private there under a new name.
# shellcheck shell=bash

. script/lib/writable.sh

mkdir -p "$ORIGIN"
for name in linked edited replacing public; do
    echo secret >"$ORIGIN/$name"
done
chmod 600 "$ORIGIN"/{linked,edited,replacing}
chmod 644 "$ORIGIN/public"
start_writable --property goosefs.user.file.persistence.initial.wait.time=10m "file://$ORIGIN"

ln "$STATE/first/linked" "$STATE/first/link"
echo more >>"$STATE/first/edited"
mv "$STATE/first/edited" "$STATE/first/renamed"
echo more >>"$STATE/first/replacing"
mv "$STATE/first/replacing" "$STATE/first/public"
expect "write-back" goosefs fs persist /
for name in link renamed public; do
    expect "mode 600 of $name" test "$(stat -c %a "$ORIGIN/$name")" = 600
done
expect "an end" goosefs down --volumes
