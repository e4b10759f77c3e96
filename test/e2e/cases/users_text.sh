# Commas, quotes, backslashes and control characters in what users give to commands.
# shellcheck shell=bash

# shellcheck disable=SC2016
odd=', "q'\''=\u${x}%#'
MNT="$STATE/m$odd/data"
DATA="$ORIGIN/o$odd"
export GOOSEFS_STATE_DIR="$STATE/s$odd"
export GOOSEFS_CONF_DIR="$GOOSEFS_STATE_DIR/data/goosefs/default/data/conf"

mkdir -p "$DATA" "$MNT"
echo hello >"$DATA/file"
ln -s nowhere "$DATA/dangling"
ln -s file/below "$DATA/through-a-file"
ln -s loop "$DATA/loop"

refuse goosefs up --option $'fs.s3a.secret.key=secret\r' s3://bucket/ "$MNT"
expect_text "$STATE/output" "has a control character"
refuse env -C "$STATE" goosefs up ./origin "$MNT"
expect_text "$STATE/output" "a directory is local://$ORIGIN"

expect "a mount with odd paths" timeout 60 goosefs up --detach --writable \
    --property "goosefs.underfs.local.roots=/nowhere/\\u\${x}" "local://$DATA" "$MNT"
expect "a file of the origin" test "$(cat "$MNT/file")" = hello
echo written >"$MNT/new"
expect "the write-back" goosefs fs persist /new
expect "the new file at the origin" test "$(cat "$DATA/new")" = written
expect "the cache below the state directory" test -d "$GOOSEFS_STATE_DIR/data/disks/cache/default/data"
expect "nothing at a part of that path" test ! -e "$STATE/s"
expect "no warning about copies or properties" test -z "$(grep -rh 'fewer workers\|warning:' "$GOOSEFS_STATE_DIR/data/log")"

for link in dangling through-a-file loop; do
    expect "ls of the link $link" goosefs fs ls "/$link" >"$STATE/output"
    expect_text "$STATE/output" " /$link"
done

for name in $'/a\e[2J' $'/a\nb' $'/a\xc2\x9b'; do
    refuse goosefs fs mount "$name" "file://$DATA"
    expect_text "$STATE/output" "the path has a control character"
    expect "a message on one line" test "$(LC_ALL=C tr -d ' -~' <"$STATE/output" | wc -c)" = 1
    refuse goosefs fs load --submit "$name"
    expect_text "$STATE/output" "has a control character"
done
refuse goosefs fs mount --option $'a\e[2J=1' /a "file://$DATA"
expect_text "$STATE/output" "an option's name has a control character"

printf '\e[2J\xff\r' >"$MNT/bytes"
expect "cat to keep a file's bytes" cmp "$MNT/bytes" <(goosefs fs cat /bytes)

expect "the write-back" goosefs fs persist /
expect "down" goosefs down --volumes
expect "no state left" test ! -e "$GOOSEFS_STATE_DIR/data"
