# No byte of a file crosses the network in clear text: not between client and worker, and not between workers. Without
# certificates, the same capture sees the bytes.
# shellcheck shell=bash
. test/e2e/nodes.sh

# Listens on all links of this case's own network, and prints which of its arguments it has seen.
cat >"$STATE/capture.py" <<'PY'
import socket, sys
s = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(3))
s.setsockopt(socket.SOL_SOCKET, 33, 256 << 20)  # SO_RCVBUFFORCE
wanted = set(sys.argv[1:])
print("listens", flush=True)
while "end" in wanted:
    packet = s.recv(1 << 17)
    for word in [word for word in wanted if f"secret {word}".encode() in packet]:
        wanted.remove(word)
        print(word, flush=True)
PY
CAPTURE=
stop_more() {
    nodes_stop
    [ -z "$CAPTURE" ] || kill "$CAPTURE" 2>/dev/null || true
}

secret() { awk -v word="$1" 'BEGIN { for (i = 0; i < 200000; i++) print "secret", word }'; }

start_capture() {
    python3 "$STATE/capture.py" read written model end >"$STATE/seen" &
    CAPTURE=$!
    wait_for 30 "the capture" grep -q listens "$STATE/seen"
}

# expect_seen WORDS. The capture has worked through all packets when it sees the last one.
expect_seen() {
    local seen
    echo "secret end" >/dev/udp/127.0.0.1/9
    wait_for 60 "the end of the capture" grep -qx end "$STATE/seen"
    wait "$CAPTURE"
    CAPTURE=
    seen=$(sed '1d;$d' "$STATE/seen" | sort | xargs)
    expect "'$1' in clear text, and not '$seen'" [ "$seen" = "$1" ]
}

holders() { grep -rl "secret written" "$NODES"/[123]/cache/*/written | sed "s|^$NODES/||; s|/.*||" | sort -u; }
has_holders() { [ "$(holders | wc -l)" = "$1" ]; }
has_read_from_a_worker() {
    local n
    for n in 1 2 3; do
        [ "$(node_metric $n goosefs_worker_peer_read_bytes_total)" = 0 ] || return 0
    done
    return 1
}

# Two of three nodes read each file from another node. A model goes from worker to worker.
use_three_nodes() {
    local n
    NODES_WRITABLE=1 NODES_PROPERTIES=$'goosefs.user.file.writetype.default=MUST_CACHE\n'${1:-} nodes_start 3
    node_run 1 dd if="$STATE/written" of="$NODE_DATA/written" bs=1M conv=fsync status=none
    for n in 1 2 3; do
        expect "the origin's file on node $n" node_run $n cmp "$NODE_DATA/records" "$ORIGIN/records"
        expect "the model on node $n" node_run $n cmp "$NODE_DATA/model.safetensors" "$ORIGIN/model.safetensors"
        expect "the written file on node $n" node_run $n cmp "$NODE_DATA/written" "$STATE/written"
    done
    wait_for 30 "a worker that has read from another one" has_read_from_a_worker
}

mkdir "$ORIGIN" "$STATE/mnt"
secret read >"$ORIGIN/records"
secret written >"$STATE/written"
{ printf '\2\0\0\0\0\0\0\0{}' && for _ in {1..8}; do secret model; done; } >"$ORIGIN/model.safetensors"

say "goosefs up, with a client that has no worker on its node"
start_capture
expect "a data set" goosefs up --writable --workers 2 --detach "file://$ORIGIN" "$STATE/mnt" >"$STATE/up.txt" 2>&1
expect "two sockets" [ "$(find "$GOOSEFS_STATE_DIR" -name data.sock -print -delete | wc -l)" = 2 ]
expect "the origin's file" cmp "$STATE/mnt/records" "$ORIGIN/records"
dd if="$STATE/written" of="$STATE/mnt/by-up" bs=1M conv=fsync status=none
wait_for 60 "the written file at the origin" cmp -s "$STATE/written" "$ORIGIN/by-up"
expect "an end" goosefs down --volumes
expect_seen ""

say "three nodes"
start_capture
use_three_nodes
expect "two copies of the written file" has_holders 2
node_kill_worker "$(holders | head -n 1)"
wait_for 120 "a copy from worker to worker" has_holders 3
expect_seen ""
nodes_stop

say "three nodes without certificates"
start_capture
use_three_nodes goosefs.security.tls.dir=
expect_seen "model read written"
