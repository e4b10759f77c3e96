# Names are compared with the origin each 100 ms, and the origin goes away: it refuses, then it is silent, then it comes back
# with something else. Who reads what is cached sees no error, also through a new mount.
# shellcheck shell=bash

DIRS=40
for i in $(seq $DIRS); do
    mkdir -p "$ORIGIN/data/d$i"
    head -c 5000 /dev/urandom >"$ORIGIN/data/d$i/file"
done
cp -r "$ORIGIN/data" "$STATE/before"
start_web "$ORIGIN" "$STATE/web"
dataset "http://127.0.0.1:$WEB_PORT/data/"
runtime
cat >>"$STATE/runtime.yaml" <<YAML
  properties:
    goosefs.user.file.metadata.sync.interval: 100ms
YAML
start_plugin
expect "a data set that can be read" up_data_set
mount_volume
expect "all files" diff -r "$TARGET/hbase" "$STATE/before"

# read_all WHAT: the same names and bytes, and no wait for each directory.
read_all() {
    local begin
    begin=$(now_ms)
    diff -r "$TARGET/hbase" "$STATE/before" || fail "not readable while the origin $1"
    [ $(($(now_ms) - begin)) -lt 30000 ] || fail "it took $(($(now_ms) - begin)) ms while the origin $1"
    expect "a recursive listing while the origin $1" test "$(goosefs fs ls -R /hbase | grep -c file)" = $DIRS
}

told() { # told TEXT TIMES: how many lines of the masters' logs say so
    [ "$(cat "$STATE"/node/hbase/log/hbase-master-*.log | grep -cF -- "$1")" = "$2" ]
}

mv "$ORIGIN/data" "$ORIGIN/missing"
read_all "lacks the directory"
wait_for 30 "a line about that" told "an origin does not answer" 1
mv "$ORIGIN/missing" "$ORIGIN/data"
wait_for 30 "its return" told "an origin answers again" 1
read_all "has it again"

port=$WEB_PORT
stop_web
read_all "refuses"
read_all "still refuses"
is_unknown() { [[ $(cat "$TARGET/hbase/$1" 2>&1) == *"Input/output error" ]]; }
wait_for 30 "an error for a name that the origin may have" is_unknown d1/none
expect "the same in another directory" is_unknown d2/none
unmount_volume
mount_volume
read_all "refuses a new client"
refuse goosefs fs ls -f /hbase/d1

python3 - "$port" 2>"$STATE/silent.log" <<'PY' &
import socket, sys, time
silent = socket.socket()
silent.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
silent.bind(("127.0.0.1", int(sys.argv[1])))
silent.listen(4096)
time.sleep(3600)
PY
SILENT_PID=$!
stop_more() {
    [ -z "$SILENT_PID" ] || kill "$SILENT_PID" 2>/dev/null || true
    wait "$SILENT_PID" 2>/dev/null || true
    SILENT_PID=
}
wait_for 10 "the silent server" bash -c "exec 3<>/dev/tcp/127.0.0.1/$port"
read_all "is silent"
stop_more

echo "something else" >"$ORIGIN/data/d1/file"
echo "new" >"$ORIGIN/data/new"
free_port() { echo "$port"; }
start_web "$ORIGIN" "$STATE/web"
wait_for 30 "what has changed meanwhile" cmp "$TARGET/hbase/d1/file" "$ORIGIN/data/d1/file"
wait_for 30 "what is new" cmp "$TARGET/hbase/new" "$ORIGIN/data/new"

expect "one line each time when the origin went away" told "an origin does not answer" 2
expect "one line when it was back" told "an origin answers again" 2
