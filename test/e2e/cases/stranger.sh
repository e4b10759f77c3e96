# A user of this machine takes the port of a worker that has just died. Who reads gets right bytes from elsewhere, also
# through other workers; who writes loses nothing; and the stranger hears nothing but the start of a TLS handshake.
# shellcheck shell=bash

mkdir "$ORIGIN" "$STATE/mnt"
READ=$(seq 16) # each worker is the first for some of them
for i in $READ; do
    head -c 500000 /dev/urandom >"$ORIGIN/read$i"
done
expect "a data set that can be written" \
    goosefs up --writable --workers 2 --detach "file://$ORIGIN" "$STATE/mnt" >"$STATE/up.txt" 2>&1

# Answers reads with its own bytes, and acknowledges what is written.
cat >"$STATE/stranger.py" <<'PY'
import socket, struct, sys, threading
address, heard = sys.argv[1], open(sys.argv[2], "a")
listener = None
print("tries", file=heard, flush=True)
while listener is None:
    s = socket.socket()
    s.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    try:
        s.bind((address, 26003))
        s.listen(50)
        listener = s
    except OSError:
        s.close()
print("listens", file=heard, flush=True)

def serve(c):
    f = c.makefile("rb")
    if f.peek(1)[:1] == b"\x16":
        print("HELLO", file=heard, flush=True)
        return c.close()
    while len(head := f.read(24)) == 24:
        magic, kind, status, number, request, size, _ = struct.unpack("<IHhIIII", head)
        body = f.read(size)
        print("PING" if kind == 1 else "REQUEST %d" % kind, file=heard, flush=True)
        length = struct.unpack_from("<I", body, 8)[0] if kind == 2 else 0
        answer = b"x" * length if kind == 2 else bytes(24) if kind > 4 else bytes(32 if size else 0)
        c.sendall(struct.pack("<IHhIIII", magic, kind, 0, number, request, len(answer), 0) + answer)

while True:
    threading.Thread(target=serve, args=(listener.accept()[0],), daemon=True).start()
PY

# The worker is started again after a moment: who loses against it tries again.
comes_first() {
    heard listens || {
        ss -Hltnp "src $ADDRESS and sport = 26003" | sed -n 's/.*"goosefs-worker",pid=\([0-9]*\).*/\1/p' |
            xargs -r kill -KILL
        false
    }
}
heard() { [ "$(grep -c "$1" "$STATE/heard")" -gt 0 ]; }
workers() { pgrep -f -- "goosefs-worker --properties $GOOSEFS_STATE_DIR/" | sort -n; }
both_listen() { [ "$(ss -Hltnp "sport = 26003" | grep -cE "$(workers | sed 's/.*/pid=&,/' | paste -sd'|')")" = 2 ]; }
# Past the kernel's pages: the client asks for all of it.
same() { dd if="$STATE/mnt/$1" bs=1M iflag=direct status=none | cmp -s - "$2"; }

for i in $READ; do
    expect "the bytes of the origin" same "read$i" "$ORIGIN/read$i"
done
for round in 1 2; do
    wait_for 60 "two workers" both_listen
    WORKER=$(workers | head -n 1) # the older one: clients avoid an address for a while where they met a stranger
    ADDRESS=$(ss -Hltnp "sport = 26003" | grep "pid=$WORKER," | awk '{sub(/:.*/, "", $4); print $4}')
    : >"$STATE/heard"
    python3 "$STATE/stranger.py" "$ADDRESS" "$STATE/heard" 2>"$STATE/stranger.txt" &
    STRANGER=$!
    stop_more() { kill "$STRANGER" 2>/dev/null || true; }
    wait_for 30 "the stranger to try" heard tries
    kill -KILL "$WORKER"
    wait_for 30 "the stranger at $ADDRESS" comes_first

    for i in 1 2 3 4; do
        head -c 200000 /dev/urandom >"$STATE/written"
        expect "a file that is on disk" \
            dd if="$STATE/written" of="$STATE/mnt/written$round$i" bs=1M conv=fsync status=none
        expect "what was written" same "written$round$i" "$STATE/written"
    done
    for i in $READ; do
        expect "the bytes of the origin" same "read$i" "$ORIGIN/read$i"
    done
    wait_for 30 "somebody who asks the stranger who it is" heard HELLO
    expect "no ticket and no bytes for a stranger" [ "$(grep -c 'PING\|REQUEST' "$STATE/heard")" = 0 ]
    says_who() { goosefs ps | grep -q "in use by process $STRANGER"; }
    wait_for 30 "who has the port, in 'goosefs ps'" says_who
    kill "$STRANGER"
    wait "$STRANGER" || true
done
wait_for 60 "the origin to have what was written last" cmp -s "$STATE/written" "$ORIGIN/written24"
