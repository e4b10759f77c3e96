# Five nodes behind limited links read models at once, while workers in the chain die or hang. A node keeps what it reads again.
# shellcheck shell=bash
. test/e2e/nodes.sh

stop_more() { nodes_stop; }

MIB=1048576
MODEL=$((48 * MIB))
ALL=(1 2 3 4 5)

mkdir -p "$ORIGIN/set"
for name in calm killed frozen homeless off; do
    { printf '\2\0\0\0\0\0\0\0{}' && head -c $((MODEL - 10)) /dev/urandom; } >"$ORIGIN/$name.safetensors"
done
for i in $(seq 20); do
    head -c 100000 /dev/urandom >"$ORIGIN/set/small$i"
    head -c 1500000 /dev/urandom >"$ORIGIN/set/large$i"
done
nodes_start 5 20000000

extra_bytes() { node_metric "$1" goosefs_worker_extra_copy_bytes; }
extra_bytes_are() { [ "$(extra_bytes "$1")" = "$2" ]; }
origin_has_sent() { [ "$(nodes_origin_bytes)" -ge "$1" ]; }

# begin_reading NAME: on all nodes. SENT has what each link had carried before.
begin_reading() {
    local n
    : >"$NODES/log/origin.access"
    READERS=()
    for n in "${ALL[@]}"; do
        SENT[n]=$(node_link_bytes "$n" tx)
        node_run "$n" timeout 200 cmp "$NODE_DATA/$1.safetensors" "$ORIGIN/$1.safetensors" &
        READERS[n]=$!
    done
    wait_for 60 "a fetch from the origin" find_home
}

find_home() {
    for HOME_NODE in "${ALL[@]}"; do
        [ "$(nodes_origin_bytes "$HOME_NODE")" = 0 ] || return 0
    done
    return 1
}

sent_by() { echo $(($(node_link_bytes "$1" tx) - SENT[$1])); }

# Sets RELAY to a node that is not the home, and has passed on a block.
find_relay() {
    for RELAY in "${ALL[@]}"; do
        [[ $RELAY = "$HOME_NODE" || $(sent_by "$RELAY") -lt $((4 * MIB)) ]] || return 0
    done
    return 1
}

end_reading() {
    local n
    for n in "${ALL[@]}"; do
        wait "${READERS[n]}" || fail "node $n has not read the right bytes"
    done
    wait_for 30 "the origin's log" origin_has_sent $MODEL
}

say "all nodes read a cold model"
begin_reading calm
end_reading
expect "each byte from the origin once" [ "$(nodes_origin_bytes)" = $MODEL ]
for n in "${ALL[@]}"; do
    expect "less than three of the four copies from node $n" [ "$(sent_by "$n")" -lt $((3 * MODEL)) ]
    wait_for 30 "the copy on node $n" extra_bytes_are "$n" "$([ "$n" = "$HOME_NODE" ] && echo 0 || echo $MODEL)"
done

say "fs free reaches the extra copies"
quietly nodes_goosefs fs free /data/calm.safetensors
for n in "${ALL[@]}"; do
    wait_for 60 "no extra copy on node $n" extra_bytes_are "$n" 0
done

say "the property turns copies off"
for n in 1 2; do # at least one is not the home
    node_run $n env GOOSEFS_CONF_DIR="$NODES" goosefs fs cat -Dgoosefs.user.file.passive.cache.enabled=false \
        /data/off.safetensors | cmp - "$ORIGIN/off.safetensors"
    expect "no extra copy on node $n" extra_bytes_are $n 0
done

say "a node reads a data set three times"
epoch() {
    local name
    for name in "$ORIGIN"/set/*; do
        node_run 1 cmp "$NODE_DATA/set/${name##*/}" "$name"
        node_run 1 dd if="$NODE_DATA/set/${name##*/}" iflag=nocache count=0 status=none
    done
}
epoch
expect "no extra copy of what was read once" extra_bytes_are 1 0
epoch
before=$(node_link_bytes 1 rx)
epoch
expect "a third epoch from the node's own worker" [ $(($(node_link_bytes 1 rx) - before)) -lt $((2 * MIB)) ]

say "a worker in the chain is killed"
begin_reading killed
wait_for 60 "a node that passes blocks on" find_relay
node_kill_worker "$RELAY"
end_reading
expect "each byte from the origin once" [ "$(nodes_origin_bytes)" = $MODEL ]
node_start_worker "$RELAY"

say "a worker in the chain hangs"
begin_reading frozen
wait_for 60 "a node that passes blocks on" find_relay
kill -STOP "${NODE_WORKERS[RELAY]}"
end_reading
kill -CONT "${NODE_WORKERS[RELAY]}"

say "the home worker is killed"
begin_reading homeless
node_kill_worker "$HOME_NODE"
end_reading
for n in "${!NODE_WORKERS[@]}"; do
    expect "no damaged block on node $n" [ "$(node_metric "$n" goosefs_worker_peer_checksum_errors_total)" = 0 ]
done
