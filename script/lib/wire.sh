# A server behind a slow network, by the test program `far`. Sourced, not run. Uses BIN and STATE.
# shellcheck shell=bash

WIRE_PID=

# open_wire SERVER ROUND_TRIP_MS [MB_PER_S]: WIRE_URL is the server, so far away.
open_wire() {
    local server=${1#http://}
    shift
    rm -f "$STATE/wire"
    "$BIN/test/far" --to "$server" --round-trip-ms "$1" ${2:+--mb-per-s "$2"} >"$STATE/wire" &
    WIRE_PID=$!
    wait_for 10 "the wire" test -s "$STATE/wire"
    # shellcheck disable=SC2034
    WIRE_URL=http://127.0.0.1:$(cat "$STATE/wire")
}

close_wire() {
    if [ -n "$WIRE_PID" ]; then
        kill "$WIRE_PID" 2>/dev/null || true
        wait "$WIRE_PID" 2>/dev/null || true
        WIRE_PID=
    fi
}
