# A client ends while it invalidates a page that an unanswered READ has locked: no call fails, and no process stays behind.
# The mount "launched" has a launcher; the client of "first" is the keeper's child.
# shellcheck shell=bash

. script/lib/writable.sh

keeperctl() {
    fuse-keeperctl --socket "$STATE/node/up/keeper.sock" "$@"
}

stop_more() {
    if [ -n "${launcher:-}" ]; then
        kill -KILL "$launcher"
        wait "$launcher" 2>/dev/null || true
    fi
}

waits_for_a_page() {
    grep -qsE 'folio_|_page' "/proc/$1/task/"*/wchan
}

has_handled_signal() {
    ! grep -qs '^State:.*R' "/proc/$1/status"
}

mkdir -p "$ORIGIN"
for file in {launched,first}-{KILL,TERM}; do
    mkdir "$ORIGIN/$file"
    head -c 100K /dev/urandom >"$ORIGIN/$file/data"
done
LOCKS=cluster start_writable --workers 1 "file://$ORIGIN"
worker=$(victims_of worker)
mkdir "$STATE/launched" "$STATE/pod"
goosefs-fuse launcher --directory "$STATE/pod" 2>"$STATE/launcher.log" &
launcher=$!
expect "a mount with a launcher" keeperctl mount --writable --launch "$STATE/pod" launched "$STATE/launched" -- \
    "$(command -v goosefs-fuse)" --properties "$STATE/mount.properties" "$STATE/launched"

for name in launched first; do
    for signal in KILL TERM; do
        file=$name-$signal/data
        client=$(keeperctl --json stat $name | grep -oP '"pid": *\K[0-9]+')
        exec 7<"$STATE/$name/$file"
        kill -STOP "$worker"
        cmp - "$ORIGIN/$file" <&7 &
        reader=$!
        wait_for 60 "a READ that waits for the worker" waits_for_a_page $reader
        flock -s 7 &
        locker=$!
        wait_for 60 "an invalidation that waits for the READ" waits_for_a_page "$client"

        kill -$signal "$client"
        wait_for 60 "the signal to arrive" has_handled_signal "$client"
        if [ $signal = TERM ]; then
            # Its container could not end otherwise, and the next one would never start.
            expect "a client that serves on ($name)" grep -q '^State:.*[RSD] ' "/proc/$client/status"
        fi
        kill -CONT "$worker"
        wait_for 120 "the client's exit ($name, $signal)" test ! -e "/proc/$client"
        expect "the right bytes ($name, $signal)" wait $reader
        expect "the lock ($name, $signal)" wait $locker
        exec 7<&-
    done
done
expect "an end" goosefs down --volumes
