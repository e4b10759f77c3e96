# send-journal stops a running master and gives its journal to receive-journal. Only one copy serves afterwards, and a failed
# attempt leaves the original in use.
# shellcheck shell=bash

RPC=$(free_port)
ADDRESS=127.0.0.1:$((RPC + 3))
cat >"$STATE/site.properties" <<CONF
goosefs.master.hostname=127.0.0.1
goosefs.master.bind.host=127.0.0.1
goosefs.master.rpc.addresses=127.0.0.1:$RPC
goosefs.master.rpc.port=$RPC
goosefs.master.embedded.journal.port=$((RPC + 1))
goosefs.master.web.port=$((RPC + 2))
CONF
PIDS=()
trap 'kill "${PIDS[@]}" 2>/dev/null || true; wait "${PIDS[@]}" 2>/dev/null || true; finish' EXIT

# certificates DIR CA ROLE: the files of a master, with the name of ROLE in them.
certificates() {
    local new=(openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc)
    mkdir "$STATE/$1"
    [ -e "$STATE/$2.crt" ] || "${new[@]}" -subj "/CN=$2" -keyout "$STATE/$2.key" -out "$STATE/$2.crt"
    "${new[@]}" -subj "/CN=$3" -addext "subjectAltName=DNS:$3.goosefs" -CA "$STATE/$2.crt" -CAkey "$STATE/$2.key" \
        -keyout "$STATE/$1/master.key" -out "$STATE/$1/master.crt"
    cp "$STATE/own.crt" "$STATE/$1/ca.crt"
} 2>>"$STATE/openssl.log"

start_master() { # start_master VOLUME LOG
    goosefs-master --properties "$STATE/site.properties" --journal-folder="$STATE/$1/journal" \
        --metastore-dir="$STATE/$1/metastore" 2>"$STATE/$2.log" &
    MASTER=$!
    PIDS+=("$MASTER")
}

start_receiver() { # start_receiver VOLUME
    mkdir -p "$STATE/$1"
    fluid-controller receive-journal --directory="$STATE/$1" --tls-dir="$STATE/tls" --address="$ADDRESS" 2>"$STATE/$1.log" &
    RECEIVER=$!
    PIDS+=("$RECEIVER")
}

send() { # send VOLUME [TLS]
    fluid-controller send-journal --directory="$STATE/$1" --tls-dir="$STATE/${2:-tls}" --address="$ADDRESS"
}

on_master() {
    goosefs "$@" --properties "$STATE/site.properties"
}

has_mount() {
    on_master fs mount | grep -F "/$1"
} >/dev/null

receiver_failed() {
    ! wait "$RECEIVER"
}

certificates tls own master
certificates stranger other master
certificates worker own worker
mkdir -p "$ORIGIN/data" "$STATE/old/journal" "$STATE/old/metastore"
start_web "$ORIGIN" "$STATE/web"
start_master old first
wait_for 60 "a master" on_master fs leader
expect "a change" on_master fs mount /first "http://127.0.0.1:$WEB_PORT/data/"

say "senders without a master's certificate"
mkdir "$STATE/full"
mount -t tmpfs -o size=4k tmpfs "$STATE/full"
start_receiver full
refuse send old stranger
refuse send old worker
expect "the master was not asked to stop" test ! -e "$STATE/old/journal/MOVE"

say "a receiver whose disk is full"
refuse send old
expect "the receiver fails" receiver_failed
expect_text "$STATE/full.log" "No space left on device"
expect "it removes its part" test -z "$(ls -A "$STATE/full")"
umount "$STATE/full"
expect "the master has stopped cleanly" wait "$MASTER"
start_master old second
wait_for 60 "the master on its journal again" has_mount first
expect "another change" on_master fs mount /second "http://127.0.0.1:$WEB_PORT/data/"

say "a move"
start_receiver dropped
expect "the sender succeeds" send old
expect "the receiver succeeds" wait "$RECEIVER"
start_master old third
wait_for 60 "a master that refuses the original" grep -qF "the journal has moved" "$STATE/third.log"
WAITING=$MASTER
refuse fluid-controller receive-journal --directory="$STATE/dropped" --tls-dir="$STATE/tls" --address="$ADDRESS"
expect_text "$STATE/output" "has a journal already"

say "the move is repeated, as when its target is drained too"
start_receiver new
expect "the sender succeeds" send old
expect "the receiver succeeds" wait "$RECEIVER"
start_master new fourth
wait_for 60 "a master on the copy" has_mount first
expect "with the last change" has_mount second
kill "$WAITING"
expect "the waiting master ends on SIGTERM" wait "$WAITING"
