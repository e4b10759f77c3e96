# GooseFS's own clients read and write. Here that is the Python package; with GFS_CLIENTS_FULL, as `script/test goosefs-clients`
# has it, also the crate's own tests, Lance, and the lines of docs/clients.md, and the leading master is killed meanwhile.
# shellcheck shell=bash

. script/lib/goosefs_clients.sh
FULL=${GFS_CLIENTS_FULL:-0}

GFS_CLIENTS_PYTHON=$(clients_python "$( ((FULL)) && echo lance)")

MNT=$STATE/mnt
TOKEN=$(head -c 16 /dev/urandom | od -An -tx1 | tr -d ' \n')
RELAY=

# start_data_set MASTERS [PROPERTY]: anew, with two workers; GOOSEFS_MASTER_ADDR has its masters.
start_data_set() {
    rm -rf "$ORIGIN"
    mkdir -p "$ORIGIN" "$MNT"
    noise 1 $((70 << 20)) >"$ORIGIN/at-origin"
    (umask 077 && echo "$TOKEN" >"$STATE/token")
    cat >"$STATE/objects.yaml" <<YAML
apiVersion: data.fluid.io/v1alpha1
kind: Dataset
metadata: {name: hbase}
spec:
  accessModes: [ReadWriteMany]
  mounts: [{mountPoint: "local://$ORIGIN", path: /}]
---
apiVersion: data.fluid.io/v1alpha1
kind: GooseFSRuntime
metadata: {name: hbase}
spec:
  replicas: 2
  master: {replicas: $1}
  tieredstore: {levels: [{mediumtype: HDD, path: /cache, quota: 4G}]}
  properties:
    goosefs.sdk.enabled: "true"
    goosefs.sdk.token.file: $STATE/token
    ${2:-}
YAML
    expect "a data set that can be written" goosefs up --detach -f "$STATE/objects.yaml" --mount "$MNT"
    GOOSEFS_MASTER_ADDR=$(goosefs ps | sed -n 's/^ *export GOOSEFS_MASTER_ADDR=//p')
    export GOOSEFS_MASTER_ADDR GOOSEFS_AUTH_USERNAME=tester:$TOKEN
    expect "the addresses of $1 masters" [ "$(tr ',' '\n' <<<"$GOOSEFS_MASTER_ADDR" | grep -c :)" = "$1" ]
}

stop_data_set() {
    expect "an end" goosefs down --volumes --discard-unsaved
}

# client COMMAND...: it does not see the configuration of `goosefs`, as on another machine. Some tests and examples of the
# crate have the user of the system.
client() {
    env -u GOOSEFS_CONF_DIR GOOSEFS_AUTH_TYPE=simple "USER=$GOOSEFS_AUTH_USERNAME" "$@"
}

# python_client PROGRAM ARGUMENT...
python_client() {
    client timeout 300 "$GFS_CLIENTS_PYTHON" "test/clients/$1.py" "${@:2}"
}

# Beside a mount, whose users see the same.
files_of_both() {
    say "files of clients and mounts"
    noise 2 $((5 << 20 | 77)) >"$STATE/data"
    python_client files write /by-client/file <"$STATE/data"
    expect "a client's file in the mount" cmp "$STATE/data" "$MNT/by-client/file"
    mkdir "$MNT/by-mount"
    cp "$STATE/data" "$MNT/by-mount/file"
    python_client files read /by-mount/file | expect "a mount's file at the client" cmp - "$STATE/data"
    python_client files read /at-origin | expect "the origin's file at the client" cmp - "$ORIGIN/at-origin"
    python_client files read /at-origin | expect "the same from the worker's file" cmp - "$ORIGIN/at-origin"
    expect "the client's file at the origin" timeout 120 goosefs fs persist /
    expect "the same bytes there" cmp "$STATE/data" "$ORIGIN/by-client/file"

    GOOSEFS_AUTH_USERNAME=stranger refuse python_client files read /by-mount/file
    expect_text "$STATE/output" PermissionDenied
    GOOSEFS_AUTH_USERNAME=stranger refuse python_client files write /by-stranger <"$STATE/data"
    expect_text "$STATE/output" PermissionDenied
    GOOSEFS_AUTH_USERNAME=tester:0123456789abcdef0123456789abcdef refuse python_client files write /by-liar <"$STATE/data"
}

# What a client has begun before a worker was killed, or it was killed itself.
killed_ones() {
    say "killed workers and clients"
    python_client killed "/killed" "$(goosefs ps | awk '$1 ~ /-worker-/ { print $3 }' | paste -sd ' ')"
    expect "nothing that waits for the half file" timeout 200 goosefs fs persist /
    refuse goosefs fs stat /killed/half
}

starting_masters() {
    local name address
    say "calls to masters that are starting"
    for name in hbase-master-{0,1,2}; do
        address=$(cut -d, -f$((${name##*-} + 1)) <<<"$GOOSEFS_MASTER_ADDR")
        expect "an end of each call to $name" python3 test/clients/starting.py "$(process_pid "$name")" "$address"
    done
}

# while_leader_gets SIGNAL PROGRAM: after its first round, the leading master gets the signal.
while_leader_gets() {
    local signal=$1 run leader
    shift
    say "$1 while the leading master gets SIG$signal"
    rm -f "$STATE/progress"
    python_client "$1" "/$1-$signal" $((FULL ? 3 : 2)) "$STATE/progress" >"$STATE/$1.txt" 2>&1 &
    run=$!
    wait_for 300 "the first round" bash -c "[ -s '$STATE/progress' ] || ! kill -0 $run"
    leader=$(goosefs fs leader)
    kill "-$signal" "$(process_pid "$leader")"
    wait $run || {
        tail -n 20 "$STATE/$1.txt" >&2
        fail "$1 saw the end of the leading master"
    }
}

# The crate's tests, and its examples, which print a cross when something is wrong. Two examples only pretend: they complete
# a file of which they wrote nothing.
crate_tests() {
    local name status
    say "the tests and examples of goosefs-sdk"
    "$BIN/../test/far" --to "$GOOSEFS_MASTER_ADDR" --round-trip-ms 0 --port 9200 >/dev/null &
    RELAY=$!
    wait_for 10 "port 9200" bash -c ': >/dev/tcp/127.0.0.1/9200'
    client bash -c '. script/lib/common.sh; . script/lib/goosefs_clients.sh
        sdk_cargo test --no-fail-fast --test "*" -- --include-ignored --test-threads=1' >"$STATE/crate.txt" 2>&1 || {
        grep -E '^test .*FAILED|panicked at|^Error: |^error: ' "$STATE/crate.txt" | head -n 60 >&2
        fail "tests of goosefs-sdk failed: $STATE/crate.txt"
    }
    awk '/^test result/ { n += $4 } END { print n, "tests of goosefs-sdk passed" }' "$STATE/crate.txt"

    for name in "$CLIENTS_DIR"/crates/sdk/examples/*.rs; do
        name=$(basename "$name" .rs)
        status=0
        [ "$name" != metrics_pushgateway ] || continue # needs a gateway of Prometheus
        client timeout 120 "$CLIENTS_DIR/target/debug/examples/$name" "$GOOSEFS_MASTER_ADDR" >"$STATE/$name.txt" 2>&1 ||
            status=$?
        case $name in
        lowlevel_create_file | metadata_crud) expect_text "$STATE/$name.txt" "the workers have 0 bytes of" ;;
        auth_demo) # its client without SASL cannot give the token
            expect "auth_demo's end" test $status = 0
            expect "one failure in auth_demo" test "$(grep -cE '❌|✗' "$STATE/$name.txt")" = 1
            expect "the refusal of its client without SASL" grep "❌.*give the runtime's token" <(sed '/^4\. /,$d' "$STATE/$name.txt")
            ;;
        *)
            if [ $status -ne 0 ] || grep -qE '❌|✗' "$STATE/$name.txt"; then
                tail -n 20 "$STATE/$name.txt" >&2
                fail "the example $name of goosefs-sdk failed"
            fi
            ;;
        esac
    done
}

# lines_of HEADING: the program below it in docs/clients.md.
lines_of() {
    sed -n "/^## $1\$/,/^## /p" docs/clients.md | sed -n '/^```/,/^```$/p' | grep -v '^```'
}

lines_of_the_document() {
    local name
    say "the lines of docs/clients.md"
    for name in Python Lance; do
        lines_of "$name" >"$STATE/$name.py"
        client "$GFS_CLIENTS_PYTHON" "$STATE/$name.py" | tee -a "$STATE/lines.txt"
    done
    for name in Rust OpenDAL; do
        lines_of "$name" >"$CLIENTS_DIR/crates/docs/src/bin/${name,,}.rs"
        client bash -c ". script/lib/common.sh; . script/lib/goosefs_clients.sh
            crate_cargo '$CLIENTS_DIR/crates/docs' run --offline --quiet --bin ${name,,}" | tee -a "$STATE/lines.txt"
        expect_text "$STATE/lines.txt" "hello from $name"
    done
    expect_text "$STATE/lines.txt" "hello from Python"
    expect_text "$STATE/lines.txt" "10 rows"
}

stop_more() {
    [ -z "$RELAY" ] || kill "$RELAY" 2>/dev/null || true
    RELAY=
}

if ((FULL)); then
    start_data_set 1
    files_of_both
    python_client calls /calls
    python_client tables /tables
    expect "Lance's table in the mount" ls "$MNT/tables/0.lance/data" >/dev/null
    crate_tests
    lines_of_the_document
    stop_more
    stop_data_set
fi
start_data_set 1 'goosefs.sdk.anonymous.read: "true"'
GOOSEFS_AUTH_USERNAME=stranger python_client files read /at-origin |
    expect "that everybody can read, by the property" cmp - "$ORIGIN/at-origin"
GOOSEFS_AUTH_USERNAME=stranger refuse python_client files write /by-stranger </dev/null
stop_data_set
start_data_set 3
files_of_both
starting_masters
killed_ones
if ! ((FULL)); then
    python_client calls /calls
else
    while_leader_gets KILL survivor
    while_leader_gets TERM calls
    while_leader_gets TERM tables
    expect "Lance's tables in the mount" ls "$MNT/tables-TERM/2.lance/data" >/dev/null
fi
stop_data_set
