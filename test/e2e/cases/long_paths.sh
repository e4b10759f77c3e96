# A recursive command that meets a path of more than 4,095 bytes fails and names it.
# shellcheck shell=bash

MNT="$STATE/mnt/hbase"
name=$(printf 'd%.0s' {1..250})

# tree NAME DEPTH FILE
tree() (
    mkdir -p "$ORIGIN/$1"
    cd "$ORIGIN/$1" || exit
    for _ in $(seq "$2"); do
        mkdir "$name"
        cd "$name" || exit
    done
    echo hello >"$3"
)
tree directories 18 file
tree file 16 "$(printf 'f%.0s' {1..100})"
tree fits 16 file
mkdir -p "$MNT"
expect "a mount" goosefs up --detach --writable "file://$ORIGIN" "$MNT"

for command in "load /directories" "loadMetadata -R /directories" "ls -R /directories" "count /directories" \
    "du /directories" "du -s /directories" "checkConsistency /directories" "chmod -R 755 /directories" \
    "cp -R /directories /copy" "copyToLocal /directories $STATE/copy" "load /file" "ls -R /file" "du /file"; do
    # shellcheck disable=SC2086
    refuse timeout 60 goosefs fs $command
    expect "fs $command to name the path" grep -qE '(too long|longer than).*/(directories|file)/dddd|/(directories|file)/dddd.*too long' "$STATE/output"
done

goosefs fs load /fits >"$STATE/output"
expect_text "$STATE/output" "1 of 1 files"
goosefs fs count --format json /file >"$STATE/output"
expect_text "$STATE/output" '"files": 1,'

sized() { goosefs ps | grep -F 'of 12.00B cached' >/dev/null; }
wait_for 30 "the size of what can be listed" sized

mkdir "$STATE/special"
mkfifo "$STATE/special/fifo"
echo hello >"$STATE/special/file"
refuse goosefs fs copyFromLocal "$STATE/special" /special
expect_text "$STATE/output" "special/fifo is left out"
expect "the rest of the copy" test "$(cat "$MNT/special/file")" = hello
