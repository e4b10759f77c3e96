# One of two workers loses power, and returns with zeros in place of unsynced bytes. Nothing prefers its copies.
# shellcheck shell=bash
. test/e2e/nodes.sh

stop_more() { nodes_stop; }

# start_rebooted N RESULT: of the worker's check of its files.
start_rebooted() {
    cat /proc/sys/kernel/random/uuid >"$STATE/boot_id$1"
    node_run "$1" mount --bind "$STATE/boot_id$1" /proc/sys/kernel/random/boot_id
    node_start_worker "$1"
    wait_for 60 "the check after the reboot" grep "before the reboot $2" "$NODES/log/worker-$1.log"
}

NODES_WRITABLE=1
NODES_PROPERTIES=goosefs.user.file.writetype.default=MUST_CACHE
nodes_start 2
noise 1 300000 >"$STATE/plain"
{ cat "$STATE/plain" && echo more; } >"$STATE/longer"

# A client writes to its own node's worker first, so each order of the holders occurs.
for n in 1 2; do
    for name in read appended synced moved; do
        node_run $n cp "$STATE/plain" "$NODE_DATA/$name$n"
    done
done

node_kill_worker 1
find "$NODES/1/cache" -path '*/written/??/*' -size +200k -print \
    -exec dd if=/dev/zero of={} bs=4k seek=10 count=1 conv=notrunc status=none \; >"$STATE/damaged"
expect "a copy of each file" [ "$(wc -l <"$STATE/damaged")" = 8 ]
start_rebooted 1 "intact=0 "

is_intact() { nodes_goosefs fs cat "/data/$1" | cmp - "$STATE/${2:-plain}"; }

# The masters may have repaired the damaged copy before the sound one went away.
is_intact_or_refused() {
    if nodes_goosefs fs cat "/data/$1" >"$STATE/got" 2>"$STATE/refusal"; then
        cmp "$STATE/got" "$STATE/plain"
    else
        grep "are not what was written" "$STATE/refusal"
    fi
}

for n in 1 2; do
    expect "the sound copy for a reader" is_intact read$n
    echo more | node_run 2 dd of="$NODE_DATA/appended$n" oflag=append conv=notrunc,fsync status=none
    node_run 2 sync "$NODE_DATA/synced$n"
done

node_kill_worker 2
for n in 1 2; do
    expect "a repair by the next writer" is_intact appended$n longer
    expect "a repair by fsync" is_intact synced$n
    expect "no wrong bytes from the damaged copy" is_intact_or_refused read$n
done

# The masters may have repaired a copy before its fsync. That fsync opens no writer, and leaves the file to this check.
start_rebooted 2 "intact=[4-6] "
node_make 3
node_start_worker 3
wait_for 60 "three workers" nodes_are_live 3
expect "a hand-over" nodes_goosefs fsadmin decommissionWorker --addresses "$NODES_NET.2" --wait 180s
node_kill_worker 2
node_kill_worker 1
for n in 1 2; do
    expect "the sound copy on the new worker" is_intact moved$n
done
