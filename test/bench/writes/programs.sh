# The part `programs` of script/bench writes: one directory and ordinary programs, on our mount, on the peers' and on the plain
# disk, with MinIO as the bucket. Sourced, not run. Each side waits for its uploads before the next one is timed.
# shellcheck shell=bash

FILES=3000
APPENDS=100
ONE_DIRECTORY=$BIN/test/writes_one_directory
MINIO_PID=
. test/bench/writes/peers.sh

start_minio() {
    local tool port
    tool=$(installed "$MINIO" stores)
    port=$(free_port)
    STORE_URL=http://127.0.0.1:$port
    mkdir -p "$STATE"/minio/{ours,rclone,geesefs,juicefs,curl}
    MINIO_ROOT_USER=$STORE_KEY MINIO_ROOT_PASSWORD=$STORE_SECRET MINIO_UPDATE=off MINIO_BROWSER=off \
        "$tool/bin/minio" server --quiet --address "127.0.0.1:$port" "$STATE/minio" >"$STATE/minio.log" 2>&1 &
    MINIO_PID=$!
    wait_for 60 "MinIO" curl -fsS -m 5 "$STORE_URL/minio/health/cluster"
}

leave_programs() {
    leave_peers
    if [ -n "$MINIO_PID" ]; then
        kill -TERM "$MINIO_PID"
        wait "$MINIO_PID" || true
        MINIO_PID=
    fi
}

# settle SIDE: returns when its bucket has all changes. JuiceFS uploads before close returns.
settle() {
    case $1 in
    ours) goosefs fs persist --timeout 10m / >/dev/null ;;
    rclone) wait_for 600 "rclone's uploads" sh -c "! grep -rqs '\"Dirty\": true' '$STATE/rclone-cache/vfsMeta'" ;;
    geesefs) sync "$STATE/geesefs" ;;
    esac
    sync
}

side_cpu_us() {
    if [ "$1" = ours ]; then
        cpu_us
    elif [ "$1" != disk ]; then
        awk -v hz="$(getconf CLK_TCK)" '{ printf "%d\n", ($14 + $15) * 1000000 / hz }' "/proc/${PEER_PIDS[$1]}/stat"
    fi
}

# note SIDE NAME EXPRESSION: one round's value.
note() {
    awk -v name="$2" "BEGIN { print name, $3 }" >>"$STATE/$1-programs"
}

# timed SIDE NAME COMMAND...
timed() {
    local begin=$EPOCHREALTIME
    "${@:3}" >/dev/null
    note "$1" "$2" "$EPOCHREALTIME - $begin"
    settle "$1"
}

# MinIO has a directory for each object.
await_objects() {
    until [ "$(find "$STATE/minio/$1" -mindepth 1 -maxdepth 1 2>/dev/null | wc -l)" -ge "$FILES" ]; do
        sleep 0.2
    done
}

measure_files() {
    local side=$1 dir=$STATE/$1/round-$2 begin cpu
    mkdir -p "$dir/one" "$dir/many"
    note "$side" create_1 "$FILES / $("$ONE_DIRECTORY" create "$dir/one" 1 "$FILES")"
    settle "$side"

    begin=$EPOCHREALTIME cpu=$(side_cpu_us "$side")
    note "$side" create_16 "$FILES / $("$ONE_DIRECTORY" create "$dir/many" 16 "$FILES")"
    if [[ $side != disk && $side != null_fuse ]]; then
        [ "$side" = juicefs ] || await_objects "$side/round-$2/many"
        note "$side" all_uploaded_s "$EPOCHREALTIME - $begin"
        settle "$side"
        note "$side" create_cpu_us "($(side_cpu_us "$side") - $cpu) / $FILES"
    fi

    ls -l "$dir/many" >/dev/null
    timed "$side" ls_writable_s ls -l "$dir/many"
    note "$side" rename_16 "$FILES / $("$ONE_DIRECTORY" rename "$dir/many" 16 "$FILES")"
    settle "$side"
}

# The same objects without a file system and without checksums, as many at a time as a worker sends: what the store alone allows.
measure_bare_uploads() {
    local TIMEFORMAT='%R %U %S' wall user system
    head -c 30000 /dev/zero >"$STATE/object"
    { time curl --fail --no-progress-meter --stderr "$STATE/curl.log" --parallel --parallel-immediate --parallel-max 40 \
        --aws-sigv4 aws:amz:us-east-1:s3 --config - -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD' -X PUT \
        --data-binary "@$STATE/object" "$STORE_URL/curl/round-$1/file-[1-$FILES]" <<<"user = $STORE_KEY:$STORE_SECRET"; } \
        2>"$STATE/curl.time" || fail "curl's uploads: $(head -n 1 "$STATE/curl.log")"
    read -r wall user system <"$STATE/curl.time"
    note curl all_uploaded_s "$wall"
    note curl create_cpu_us "($user + $system) * 1000000 / $FILES"
    sync
}

measure_trees() {
    local side=$1 dir=$STATE/$1/round-$2
    mkdir "$dir/tree"
    timed "$side" untar_s tar -xf "$STATE/tree.tar" -C "$dir/tree"
    timed "$side" rm_tree_s rm -rf "$dir/tree"
    timed "$side" git_clone_s git clone --quiet "file://$STATE/repository" "$dir/clone"
}

# appends SIDE NAME DIR SIZE
appends() {
    head -c "$4" /dev/zero >"$3/log"
    settle "$1"
    note "$1" "$2" "1000 * $("$ONE_DIRECTORY" append "$3" 1 "$APPENDS") / $APPENDS"
    settle "$1"
    rm "$3/log"
}

measure_edits() {
    local side=$1 dir=$STATE/$1/round-$2
    appends "$side" append_1kib_ms "$dir" 1K
    appends "$side" append_ms "$dir" 16M
    appends "$side" append_1gib_ms "$dir" 1G
    timed "$side" small_writes_s dd if=/dev/zero of="$dir/records" bs=512 count=50000 status=none
    timed "$side" sqlite_commits_s sqlite3 "$dir/database" ".read $STATE/commits.sql"
}

# create_and_upload DIR COUNT
create_and_upload() {
    mkdir "$1"
    "$ONE_DIRECTORY" create "$1" 16 "$2"
    settle ours
}

# The time for ten times the files in one directory, uploads included, as a multiple of the median time for $FILES.
measure_tenfold() {
    local round
    for round in 1 2 3; do
        timed ours onefold_s create_and_upload "$STATE/ours/onefold-$round" "$FILES"
    done
    timed ours tenfold_s create_and_upload "$STATE/ours/tenfold" $((FILES * 10))
    figure writes tenfold_files_ratio \
        "$(awk "BEGIN { print $(value ours programs tenfold_s) / $(value ours programs onefold_s) }")" ratio
}

# The tree is this project's, without links: rclone's mount has none.
make_inputs() {
    mkdir "$STATE/repository"
    git archive HEAD | tar -x -C "$STATE/repository"
    find "$STATE/repository" -type l -delete
    tar -cf "$STATE/tree.tar" -C "$STATE/repository" .
    git -C "$STATE/repository" init --quiet
    git -C "$STATE/repository" add --force .
    git -C "$STATE/repository" -c user.name=bench -c user.email=bench@localhost commit --quiet -m tree
    {
        echo "PRAGMA journal_mode=WAL; CREATE TABLE t(n);"
        seq -f "INSERT INTO t VALUES(%g);" 300
    } >"$STATE/commits.sql"
}

# beside_side NAME UNIT SIDE
beside_side() {
    figure writes "$1" "$(value ours programs "$1")" "$2" "$3" "$(value "$3" programs "$1")"
}

# report_programs SIDE...
report_programs() {
    local side name
    for side in "$@"; do
        if [ "$side" = disk ]; then
            beside_side untar_s s disk
            beside_side git_clone_s s disk
            beside_side sqlite_commits_s s disk
            beside_side ls_writable_s s disk
        elif [ "$side" = null_fuse ]; then
            for name in create_1:1/s create_16:1/s untar_s:s rm_tree_s:s git_clone_s:s; do
                beside_side "${name%:*}" "${name#*:}" "$side"
            done
        elif [ "$side" != ours ]; then
            for name in create_1:1/s create_16:1/s create_cpu_us:us all_uploaded_s:s rename_16:1/s untar_s:s rm_tree_s:s \
                git_clone_s:s append_1kib_ms:ms append_ms:ms append_1gib_ms:ms small_writes_s:s; do
                beside_side "${name%:*}" "${name#*:}" "$side"
            done
        fi
    done
}

# WRITES_BENCH_PEERS="rclone disk": only these.
bench_programs() {
    local round side sides
    script/setup --for stores
    command -v sqlite3 >/dev/null || quietly apt-get install -y --no-install-recommends sqlite3
    read -ra sides <<<"ours ${WRITES_BENCH_PEERS:-$(installed_peers) null_fuse disk}"
    make_inputs
    stop_store
    start_minio
    for side in "${sides[@]}"; do
        [ "$side" = disk ] || "mount_$side"
    done
    export GOOSEFS_CONF_DIR=$GOOSEFS_STATE_DIR/ours/goosefs/default/ours/conf
    for round in $(seq "$PROGRAM_ROUNDS"); do
        for side in "${sides[@]}"; do
            say "programs on $side, round $round of $PROGRAM_ROUNDS"
            measure_files "$side" "$round"
            measure_trees "$side" "$round"
            [ "$side" = null_fuse ] || measure_edits "$side" "$round"
        done
        measure_bare_uploads "$round"
    done

    report_programs "${sides[@]}"
    beside_side all_uploaded_s s curl
    beside_side create_cpu_us us curl
    measure_tenfold
    figure writes client_rss_mb "$(rss_mb "$(process_pid "$(process_named ours-fuse-)")")" MiB
    leave_ours
    leave_programs
}
