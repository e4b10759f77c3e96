# Readers and writers that verify every byte while processes are replaced. Sourced, not run.
# shellcheck shell=bash

HELD_FILE=early/two-blocks
HELD_CHUNK=16384
WRITERS_PID=

# start_readers: below $TARGET/hbase, which shows $STATE/web. One opens and reads all files again
# and again; another file stays open throughout, and is read on after each step.
start_readers() {
    (cd "$STATE/web" && find . -type f ! -name 'changing*' -exec sha256sum {} +) >"$STATE/sums"
    read_until_stopped reader direct_round "$STATE/sums" 256K 2>"$STATE/log/reader.log" &
    READER_PID=$!
    exec {HELD}<"$TARGET/hbase/$HELD_FILE" {HELD_AT_ORIGIN}<"$STATE/web/$HELD_FILE"
}

read_held_file() {
    dd iflag=direct bs=$HELD_CHUNK count=1 status=none <&"$HELD" >"$STATE/chunk" &&
        dd bs=$HELD_CHUNK count=1 status=none <&"$HELD_AT_ORIGIN" | cmp - "$STATE/chunk"
}

# start_writers MOUNT OTHER_MOUNT: test/writers, which does the same in $STATE/native.
start_writers() {
    [ -x "$BIN/../test/writers" ] || fail "build the target writers first"
    mkdir "$STATE/native"
    "$BIN/../test/writers" --seconds 3600 "$1" "$2" "$STATE/native" >"$STATE/log/writers.log" 2>&1 &
    WRITERS_PID=$!
}

# Records are written to the native directory only after the mount has taken them.
writers_went_on() {
    [ "$STATE/native/records-0" -nt "$STATE/step" ] && [ "$STATE/native/records-1" -nt "$STATE/step" ]
}

# step COMMAND...: runs the command, and waits until readers and writers have worked in the new state.
step() {
    say "$*"
    "$@"
    : >"$STATE/step"
    expect "the open file to go on" read_held_file
    wait_for 120 "a whole round of the reader" more_rounds_than $(($(reader_rounds reader) + 1)) reader
    if [ -n "$WRITERS_PID" ]; then
        ! grep ^WRONG "$STATE/log/writers.log" || fail "the writers saw an error"
        wait_for 120 "the writers to go on" writers_went_on
    fi
}

stop_load() {
    stop_readers "reader:$READER_PID"
    exec {HELD}<&- {HELD_AT_ORIGIN}<&-
    if [ -n "$WRITERS_PID" ]; then
        kill -TERM "$WRITERS_PID"
        wait "$WRITERS_PID" || fail "the writers saw an error"
        WRITERS_PID=
        tail -n 1 "$STATE/log/writers.log"
    fi
}

# expect_written MOUNT...: the mounts, and in the end the origin, have what the writers wrote.
expect_written() {
    local mount
    for mount in "$@"; do
        expect "$mount to have what was written" same_tree "$STATE/native" "$mount"
    done
    wait_for 120 "the origin to have what was written" same_tree "$STATE/native" "$STATE/local"
}

# start_release DIR: a cluster of these programs with a volume of the plugin, under readers.
start_release() {
    install_programs "$1"
    web_tree "$STATE/web"
    start_origin
    start_masters
    start_workers
    start_keeper
    start_plugin
    goosefs fs mount /hbase "$WEB/"
    mount_volume
    start_readers
}

# start_writing: two more mounts of that cluster, under writers.
start_writing() {
    mkdir "$STATE/local"
    goosefs fs mount /local "file://$STATE/local"
    mount_client first --writable
    mount_client second --writable
    start_writers "$STATE/first/local" "$STATE/second/local"
}

# followers_then_leader: the numbers of the masters in the documented order.
followers_then_leader() {
    local leader
    leader=$(leader)
    printf '%s\n' "${MASTERS[@]}" | grep -vx "$leader"
    echo "$leader"
}

# The new plugin has to know the volume of the old one, and to unmount it in the end.
roll_plugin() {
    step replace_plugin
    expect "the plugin to know its volume" grep -q 'volumes=1 targets=1' "$STATE/csi/plugin.log"
}
