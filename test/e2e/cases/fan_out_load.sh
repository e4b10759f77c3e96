# Six nodes in three zones: a model enters each zone once, whether clients read it or a load places it on all nodes.
# shellcheck shell=bash
. test/e2e/nodes.sh

stop_more() { nodes_stop; }

MIB=1048576
MODEL=$((48 * MIB))
ALL=(1 2 3 4 5 6)
NODES_ZONES=([1]=a [2]=a [3]=b [4]=b [5]=c [6]=c)

mkdir -p "$ORIGIN/loaded"
for name in read loaded/model killed; do
    { printf '\2\0\0\0\0\0\0\0{}' && head -c $((MODEL - 10)) /dev/urandom; } >"$ORIGIN/$name.safetensors"
done
head -c 100000 /dev/urandom >"$ORIGIN/loaded/config.json"
truncate -s $((400 * MIB)) "$ORIGIN/too_large"
# Six sanitized workers saturate two cores at the higher rate, and then more than one reads the origin.
RATE=20000000
! grep -q libasan "$BIN/goosefs-worker" || RATE=6000000
NODES_QUOTA=300MB nodes_start 6 $RATE

# The bytes that a node sends to a node of another zone pass a class of their own on the receiver's link.
for n in "${ALL[@]}"; do
    tc qdisc add dev "node$n" parent "$(tc qdisc show dev "node$n" root | awk '{ print $3 }')1" handle 2: htb default 1
    for class in 1 2; do
        tc class add dev "node$n" parent 2: classid "2:$class" htb rate 10gbit quantum 65536
    done
    for from in "${ALL[@]}"; do
        [ "${NODES_ZONES[from]}" = "${NODES_ZONES[n]}" ] ||
            tc filter add dev "node$n" parent 2: protocol ip u32 match ip src "$NODES_NET.$from" flowid 2:2
    done
done

entered() {
    local n
    for n in "${ALL[@]}"; do
        [ "${NODES_ZONES[n]}" != "$1" ] || tc -s class show dev "node$n" classid 2:2
    done | awk '$1 == "Sent" { sum += $2 } END { printf "%.0f\n", sum }'
}

declare -A ENTERED
begin() {
    local n zone
    : >"$NODES/log/origin.access"
    for n in "${ALL[@]}"; do
        SENT[n]=$(node_link_bytes "$n" tx)
    done
    for zone in a b c; do
        ENTERED[$zone]=$(entered $zone)
    done
}

sent_by() { echo $(($(node_link_bytes "$1" tx) - SENT[$1])); }
origin_has_sent() { [ "$(nodes_origin_bytes)" -ge "$1" ]; }

# expect_chains BYTES: since `begin`, all nodes have got so many.
expect_chains() {
    local n zone bytes all=0
    wait_for 30 "the origin's log" origin_has_sent "$1"
    expect "each byte from the origin once" [ "$(nodes_origin_bytes)" = "$1" ]
    for zone in a b c; do
        bytes=$(($(entered $zone) - ENTERED[$zone]))
        all=$((all + bytes))
        say "zone $zone has received $((100 * bytes / $1))% of the bytes from other zones"
        expect "about one copy into zone $zone" [ $bytes -lt $(($1 * 3 / 2)) ]
    done
    expect "a copy into each zone but the home worker's" [ $all -ge $((2 * MODEL)) ]
    for n in "${ALL[@]}"; do
        expect "less than three of the five copies from node $n" [ "$(sent_by "$n")" -lt $((3 * $1)) ]
    done
}

# expect_local NAME NODE...
expect_local() {
    local n before
    for n in "${@:2}"; do
        before=$(node_link_bytes "$n" rx)
        node_run "$n" cmp "$NODE_DATA/$1" "$ORIGIN/$1"
        expect "$1 from the worker of node $n" [ $(($(node_link_bytes "$n" rx) - before)) -lt $((2 * MIB)) ]
    done
}

expect "the zones in the report" [ "$(nodes_goosefs fsadmin report capacity --format json | grep -o '"zone": *"b"' | wc -l)" = 2 ]

say "all nodes read a cold model"
begin
for n in "${ALL[@]}"; do
    node_run "$n" timeout 200 cmp "$NODE_DATA/read.safetensors" "$ORIGIN/read.safetensors" &
    READERS[n]=$!
done
for n in "${ALL[@]}"; do
    wait "${READERS[n]}" || fail "node $n has not read the right bytes"
done
expect_chains $MODEL
quietly nodes_goosefs fs free /data/read.safetensors

say "a load places a model on all nodes"
begin
quietly nodes_goosefs fs load --replicas all /data/loaded
expect_chains $((MODEL + 100000))
for n in "${ALL[@]}"; do
    expect "home copies on node $n" [ "$(node_metric "$n" goosefs_worker_extra_copy_bytes)" = 0 ]
done
expect_local loaded/model.safetensors "${ALL[@]}"

say "a load that no node has room for"
if nodes_goosefs fs load --replicas 100 /data/too_large >"$STATE/refused" 2>&1; then
    fail "it is complete"
fi
expect "the worker that is too small" grep -q "on each worker, and the cache of worker $NODES_NET" "$STATE/refused"

say "a worker in the chain of a load is killed"
# Sets RELAY to a node that is not the home, and has passed on a block.
find_relay() {
    for RELAY in "${ALL[@]}"; do
        [[ $(sent_by "$RELAY") -lt $((4 * MIB)) || $(nodes_origin_bytes "$RELAY") != 0 ]] || return 0
    done
    return 1
}
begin
nodes_goosefs fs distributedLoad --replication 100 /data/killed.safetensors >"$STATE/load" 2>&1 &
load=$!
wait_for 60 "a node that passes blocks on" find_relay
node_kill_worker "$RELAY"
wait $load || fail "the load has failed: $(cat "$STATE/load")"
expect "each byte from the origin once" [ "$(nodes_origin_bytes)" = $MODEL ]
expect_local killed.safetensors "${!NODE_WORKERS[@]}"
for n in "${!NODE_WORKERS[@]}"; do
    expect "no damaged block on node $n" [ "$(node_metric "$n" goosefs_worker_peer_checksum_errors_total)" = 0 ]
done
