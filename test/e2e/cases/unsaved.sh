# `goosefs down --volumes` removes no file that the origin lacks.
# shellcheck shell=bash

mkdir -p "$ORIGIN" "$STATE/mnt"
expect "a data set that can be written" goosefs up --detach --writable "file://$ORIGIN" "$STATE/mnt"
kill -KILL "$(process_pid supervisor)"
without_supervisor() { [ "$(process_pid supervisor)" = - ]; }
wait_for 60 "the supervisor's end" without_supervisor
refuse timeout 60 goosefs up --detach "file://$ORIGIN" "$STATE/mnt"
expect_text "$STATE/output" "is still mounted writable"
expect "the mount as before" goosefs up --detach --writable "file://$ORIGIN" "$STATE/mnt"
for i in $(seq 100); do
    echo "$i" >"$STATE/mnt/$i"
done
expect "an end" goosefs down --volumes
expect "all that was written" test "$(cat "$ORIGIN"/* | sort -n | tr '\n' ' ')" = "$(seq 100 | tr '\n' ' ')"

expect "the same data set" goosefs up --detach --writable "file://$ORIGIN" "$STATE/mnt"
mv "$ORIGIN" "$ORIGIN-away"
echo precious >"$STATE/mnt/precious"
refuse goosefs down --volumes
expect_text "$STATE/output" "the origin lacks 1 change "
expect "that it goes on" grep -q precious "$STATE/mnt/precious"
expect "that it takes changes" timeout 20 mkdir "$STATE/mnt/after-the-refusal"
expect "an end that keeps everything" goosefs down
refuse goosefs down --volumes
expect_text "$STATE/output" "it was stopped while its origin lacked changes"

mv "$ORIGIN-away" "$ORIGIN"
expect "the data set once more" goosefs up --detach --writable "file://$ORIGIN" "$STATE/mnt"
expect "an end" goosefs down --volumes
expect "the file at the origin" grep -q precious "$ORIGIN/precious"

# Somebody writes until the end, and what was acknowledged is there.
expect "another one" goosefs up --detach --writable "file://$ORIGIN" "$STATE/mnt"
mkdir "$STATE/mnt/d" # which is not there once the mount is gone
: >"$STATE/acknowledged"
(
    i=0
    while echo "$i" >"$STATE/mnt/d/$i" && sync "$STATE/mnt/d/$i"; do
        echo "$i" >>"$STATE/acknowledged"
        i=$((i + 1))
    done
) 2>/dev/null &
writer=$!
# A command needs no mount, and a directory no worker.
: >"$STATE/made"
(
    i=0
    while GOOSEFS_CONF_DIR="$STATE/node/mnt/goosefs/default/mnt/conf" timeout 20 goosefs fs mkdir "/made-$i"; do
        echo "$i" >>"$STATE/made"
        i=$((i + 1))
    done
) >/dev/null 2>&1 &
wait_for 20 "something written" test -s "$STATE/acknowledged"
wait_for 20 "a directory" test -s "$STATE/made"
expect "an end" goosefs down --volumes
wait "$writer" $! || true
while read -r i; do
    expect "directory $i at the origin" test -d "$ORIGIN/made-$i"
done <"$STATE/made"
while read -r i; do
    expect "file $i at the origin" grep -qx "$i" "$ORIGIN/d/$i"
done <"$STATE/acknowledged"

# Files that nobody has asked for at the origin never get there: waiting would have no end.
expect "files that stay with the workers" goosefs up --detach --writable \
    --option goosefs.user.file.writetype.default=MUST_CACHE "file://$ORIGIN" "$STATE/mnt"
echo kept >"$STATE/mnt/kept"
refuse timeout 60 goosefs down --volumes
expect_text "$STATE/output" "1 file, such as /kept, is to stay with the workers (MUST_CACHE)"
expect_text "$STATE/output" "--discard-unsaved"
expect "that it goes on" grep -q kept "$STATE/mnt/kept"
ln -s kept "$STATE/mnt/latest"
ln -s nowhere "$STATE/mnt/dangling"
ln -s /etc "$STATE/mnt/outside"
GOOSEFS_CONF_DIR="$STATE/node/mnt/goosefs/default/mnt/conf" expect "the link's target at the origin" goosefs fs persist /dangling /outside /latest >"$STATE/output"
expect_text "$STATE/output" "persisted /kept"
mkdir "$STATE/mnt/many"
for i in $(seq 1100); do # more than the command gathers at a time
    echo "$i" >"$STATE/mnt/many/$i"
done
GOOSEFS_CONF_DIR="$STATE/node/mnt/goosefs/default/mnt/conf" expect "many files at the origin" goosefs fs persist --timeout 5m /many
expect "each of them" test "$(cat "$ORIGIN"/many/* | sort -n)" = "$(seq 1100)"
expect "an end" goosefs down --volumes
expect "the file at the origin" grep -q kept "$ORIGIN/kept"

# A read-only data set can get a writable mount.
add_unsaved_file() {
    local -x GOOSEFS_CONF_DIR="$STATE/node/mnt/goosefs/default/mnt/conf"
    expect "a read-only data set" goosefs up --detach "file://$ORIGIN" "$STATE/mnt"
    expect "a writable mount" goosefs fs mount --option goosefs.user.file.writetype.default=MUST_CACHE /out "file://$ORIGIN/many"
    expect "a file in it" goosefs fs copyFromLocal "$STATE/acknowledged" /out/added
}
add_unsaved_file
refuse timeout 60 goosefs down --volumes
expect_text "$STATE/output" "such as /out/added"
expect "an end at once" goosefs down --volumes --discard-unsaved
add_unsaved_file
expect "an end that keeps everything" goosefs down
refuse goosefs down --volumes
expect_text "$STATE/output" "it was stopped while its origin lacked changes"
expect "an end at once" goosefs down --volumes --discard-unsaved

add_unsaved_file
kill -KILL "$(process_pid supervisor)"
for master in 0 1 2; do
    kill -KILL "$(process_pid "mnt-master-$master")"
done
refuse timeout 60 goosefs down --volumes
expect_text "$STATE/output" "--discard-unsaved"
expect "the data set after the crash" goosefs up --detach "file://$ORIGIN" "$STATE/mnt"
GOOSEFS_CONF_DIR="$STATE/node/mnt/goosefs/default/mnt/conf" expect "write-back" goosefs fs persist /out
expect "the file at the origin" cmp "$STATE/acknowledged" "$ORIGIN/many/added"
expect "an end that keeps everything" goosefs down
expect "no doubt about a saved data set" goosefs down --volumes

expect "a new one" goosefs up --detach --writable "file://$ORIGIN" "$STATE/mnt"
mv "$ORIGIN" "$ORIGIN-away"
echo nothing >"$STATE/mnt/nothing"
expect "an end at once" goosefs down --volumes --discard-unsaved
expect "nothing left" test ! -e "$STATE/node/mnt"
