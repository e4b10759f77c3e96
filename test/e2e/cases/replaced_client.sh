# Verifying writers on two mounts while their clients are replaced, by `fuse-keeperctl restart` and by SIGTERM: no call fails.
# `script/test kernels` runs this on kernels that do not resend a client's requests. GFS_REPLACE_ROUNDS: each has four replacements.
# shellcheck shell=bash

. script/lib/writable.sh

is_replaced() {
    local pid
    pid=$(client_of "$1") && [ "$pid" != "$2" ]
}

more_blocks() {
    [ "$(wc -l <"$STATE/blocks.txt")" -gt "$1" ]
}

# Writes of 128 KiB, too large for a write buffer or a slot of the session. A line for each file; errors end it.
write_blocks() {
    until [ -e "$STATE/stop" ]; do
        dd if="$STATE/blocks" of="$STATE/first/blocks/file" bs=128k status=none
        cmp "$STATE/blocks" "$STATE/first/blocks/file"
        echo >>"$STATE/blocks.txt"
    done
}

mkdir -p "$ORIGIN" "$STATE/native"
start_writable --workers 2 "file://$ORIGIN"
mkdir "$STATE/first/blocks" "$STATE/first/mixed"
head -c 4M /dev/urandom >"$STATE/blocks"
: >"$STATE/blocks.txt"
write_blocks &
blocks=$!
"$BIN/../test/writers" --seconds 3600 "$STATE/first/mixed" "$STATE/second/mixed" "$STATE/native" >"$STATE/writers.txt" 2>&1 &
writers=$!

for round in $(seq "${GFS_REPLACE_ROUNDS:-5}"); do
    wait_for 120 "file $round of the writer of blocks" more_blocks "$(wc -l <"$STATE/blocks.txt")"
    for name in first second; do
        expect "a restart of $name" keeperctl --timeout 120s restart "$name" >/dev/null
        pid=$(client_of "$name")
        kill -TERM "$pid"
        wait_for 120 "a successor for $name" is_replaced "$name" "$pid"
    done
done

: >"$STATE/stop"
kill -TERM "$writers"
expect "no failed write of a block" wait "$blocks"
wait "$writers" || fail "writers saw errors or wrong bytes: $(cat "$STATE/writers.txt")"
tail -1 "$STATE/writers.txt"
expect "the second mount has what was written" diff -r "$STATE/second/mixed" "$STATE/native"
wait_for 120 "the origin to have it" diff -r "$ORIGIN/mixed" "$STATE/native"
expect "an end" goosefs down --volumes
