# A client ends while it invalidates a page that an unanswered READ has locked: no call fails, and no process stays behind.
# The mount "launched" has a launcher; the client of "first" is the keeper's child.
# shellcheck shell=bash

. script/lib/writable.sh

FUSE_FD=4
WEB=127.0.0.1:9400

stop_more() {
    if [ -n "${launcher:-}" ]; then
        kill -KILL "$launcher"
        wait "$launcher" 2>/dev/null || true
    fi
}

# is_blocked_on PID FD: a thread sleeps uninterruptibly in a system call on the descriptor.
is_blocked_on() {
    local task
    for task in "/proc/$1/task/"*; do
        grep -qs '^State:.D' "$task/status" && grep -qsE "^[0-9]+ 0x$2 " "$task/syscall" && return
    done
    return 1
}

# A killed client stays a zombie, except on kernels whose invalidation can be killed, as Linux 7.3.
is_dead() { [ ! -e "/proc/$1" ] || grep -q '^State:.Z' "/proc/$1/status"; }

# end_while_invalidating MOUNT SIGNAL DIRECTORY
end_while_invalidating() (
    trap 'kill -CONT "$worker"' EXIT
    wait_for 60 "a client ($*)" client_of "$1"
    client=$(client_of "$1")
    exec 7<"$STATE/$1/$3/data"
    kill -STOP "$worker"
    cmp - "$ORIGIN/$3/data" <&7 &
    reader=$!
    wait_for 60 "a READ that waits for the worker" is_blocked_on $reader 0
    flock -s 7 &
    locker=$!
    wait_for 60 "an invalidation that waits for the READ" is_blocked_on "$client" $FUSE_FD

    kill "-$2" "$client"
    if [ "$2" = TERM ]; then
        # Else its container could not end, and the next one would never start.
        wait_for 60 "the signal" grep -q "asked to leave pid=$client invalidations=1" "$STATE/$1.log"
        expect "an answer" stat "$STATE/$1/.goosefs.stat" >/dev/null
        expect "a client that serves on ($*)" test "$(client_of "$1")" = "$client"
    else
        (wait_for 60 "a dead client" is_dead "$client") ||
            fail "its threads ($*): $(grep -h -e ^Name: -e ^State: "/proc/$client/task/"*/status 2>&1)"
    fi
    kill -CONT "$worker"
    wait_for 120 "the client's exit ($*)" test ! -e "/proc/$client"
    expect "the right bytes ($*)" wait $reader
    expect "the lock ($*)" wait $locker
)

mkdir -p "$ORIGIN"
for file in 1 2 3 4 5 6; do
    mkdir "$ORIGIN/$file"
    head -c 100K /dev/urandom >"$ORIGIN/$file/data"
done
start_writable --workers 1 "file://$ORIGIN"
worker=$(victims_of worker)
mkdir "$STATE/launched" "$STATE/pod"
goosefs-fuse launcher --directory "$STATE/pod" 2>"$STATE/launched.log" &
launcher=$!
expect "a mount with a launcher" keeperctl mount --writable --launch "$STATE/pod" launched "$STATE/launched" -- \
    "$(command -v goosefs-fuse)" --properties "$STATE/mount.properties" --web-address $WEB "$STATE/launched"

end_while_invalidating launched TERM 1
end_while_invalidating launched KILL 2
wait_for 60 "the successor's web port" curl -fsS -o /dev/null "http://$WEB/healthz"
end_while_invalidating first TERM 3
end_while_invalidating first KILL 4

keeper=$(pgrep -o -f "^([^ ]*/)?fuse-keeper --properties $STATE/")
kill -KILL "$keeper"
wait_for 60 "the keeper's end" grep -q "keeper gone" "$STATE/launched.log"
end_while_invalidating launched KILL 5
end_while_invalidating first KILL 6
expect "an end" goosefs down --volumes
