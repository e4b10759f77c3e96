# An S3 server that is not ours: versitygw, built from its Go module once and kept outside the tree.
# Sourced, not run. Uses STATE.
# shellcheck shell=bash

STORE_VERSION=v1.8.0
STORE_KEY=goosefs-test-key
STORE_SECRET=goosefs-test-secret
STORE_PID=

# store_program: its path.
store_program() {
    local dir
    dir=$(installed "versitygw-$STORE_VERSION" default) && echo "$dir/versitygw"
}

# start_store PROGRAM ROOT [PORT]: every directory below ROOT is a bucket; sets STORE_URL and STORE_PID. Requests are
# in $STATE/store.log.
start_store() {
    local port=${3:-}
    [ -n "$port" ] || port=$(free_port)
    STORE_URL=http://127.0.0.1:$port
    ROOT_ACCESS_KEY=$STORE_KEY ROOT_SECRET_KEY=$STORE_SECRET "$1" --keep-alive --port "127.0.0.1:$port" posix "$2" \
        >"$STATE/store.log" 2>&1 &
    STORE_PID=$!
    # Without a key it refuses, which is an answer.
    wait_for 30 "the S3 server on port $port" curl -sS -o /dev/null "$STORE_URL/"
}

stop_store() {
    if [ -n "$STORE_PID" ]; then
        kill -TERM "$STORE_PID" 2>/dev/null || true
        wait "$STORE_PID" 2>/dev/null || true
        STORE_PID=
    fi
}
