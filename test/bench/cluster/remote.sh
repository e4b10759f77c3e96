# The parts `unlimited` and `parallel` of script/bench cluster: cached reads from workers of other nodes. Extra copies are off,
# or repeated reads would become local. Sourced by test/bench/cluster.sh, not run.
# shellcheck shell=bash

NO_COPIES=goosefs.user.file.passive.cache.enabled=false
UNLIMITED_MB=$(by_mode 1024 256) # one extent
PARALLEL_MB=$(by_mode 32 8)      # from each worker
EXTENTS=64                       # each of four workers is the home of one, except in 3 runs of a million

# fetcher: the node that has asked the origin for bytes since forget_requests. Fails until there is one.
fetcher() {
    awk '$2 > 0 && $NF !~ /\/$/ { sub(/.*\./, "", $1); print $1; found = 1; exit } END { exit !found }' "$NODES/log/origin.access"
}

# load_on NODE read|random ARGUMENT...: the rate of data_load, without pages of the mount.
load_on() {
    node_run "$1" dd if="$NODE_DATA/file.bin" iflag=nocache count=0 status=none
    node_run "$1" "$LOAD" "$2" "$NODE_DATA/file.bin" "${@:3}" | awk '{ print $2 }'
}

# beside_local NAME UNIT HOME ARGUMENT...: the other of two nodes, beside the node whose worker has the file.
beside_local() {
    for _ in $(seq $((2 * ROUNDS - 1))); do
        load_on $((3 - $3)) "${@:4}" >>"$STATE/mine"
        load_on "$3" "${@:4}" >>"$STATE/peers"
    done
    beside "$1" "$2" local
}

# remote_cpu HOME: processor seconds that the cluster spends on a GiB, which a loaded machine changes less than a rate.
remote_cpu() {
    local ticks
    ticks=$(cluster_ticks)
    for _ in 1 2 3 4; do
        load_on $((3 - $1)) read >/dev/null
    done
    calc "($(cluster_ticks) - $ticks) / $(getconf CLK_TCK) / (4 * $UNLIMITED_MB / 1024)"
}

bench_unlimited() {
    local home
    noise 4 $((UNLIMITED_MB << 20)) >"$ORIGIN/file.bin"
    NODES_PROPERTIES=$NO_COPIES NODES_QUOTA=$((2 * UNLIMITED_MB))MB nodes_start 2
    say "a node reads $UNLIMITED_MB MiB of another worker over a link without a limit"
    read_file file.bin 1
    home=$(fetcher)
    find "$ORIGIN" "$NODES/$home/cache" -type f -size +1M -exec sync {} +
    beside_local remote_seq_unlimited MiB/s "$home" read
    figure cluster remote_seq_cpu "$(remote_cpu "$home")" s/GiB
    beside_local remote_random_1 1/s "$home" random 1 "$RANDOM_MS"
    beside_local remote_random_16 1/s "$home" random 16 "$RANDOM_MS"
    figure cluster remote_client_peak_mb "$(peak_mb "${NODE_CLIENTS[3 - home]}")" MiB
    figure cluster remote_worker_peak_mb "$(peak_mb "${NODE_WORKERS[home]}")" MiB
}

# ranges read|map NAME:OFFSET...: node 1 reads PARALLEL_MB at each, with a thread for each.
ranges() {
    node_run 1 "${FILES[@]}" ranges "$NODE_DATA" "$ORIGIN" "$1" $((PARALLEL_MB << 20)) "${@:2}"
}

# one_per_worker NAME:OFFSET...: caches ranges until each of the nodes 2 to 5 is the home of one, and prints these four.
one_per_worker() {
    local range home found=()
    for range in "$@"; do
        forget_requests
        ranges read "$range" >/dev/null
        settle
        home=$(fetcher)
        [ "$home" = 1 ] || found[home]=$range
        [ ${#found[@]} -lt 4 ] || break
    done
    [ ${#found[@]} = 4 ] || fail "a worker is the home of none of $# ranges"
    echo "${found[@]}"
}

# The figures are against the sum of the four links. Requests that wait for each other would give 0.25.
bench_parallel() {
    local i whole=() extents=()
    truncate -s "${EXTENTS}G" "$ORIGIN/large.bin"
    for i in $(seq 0 $((EXTENTS - 1))); do
        truncate -s "${PARALLEL_MB}M" "$ORIGIN/$i.bin"
        whole+=("$i.bin:0")
        extents+=("large.bin:$((i << 30))")
    done
    NODES_PROPERTIES=$NO_COPIES NODES_QUOTA=4GB nodes_start 5
    say "a node without a limit reads from four workers with limited links"
    one_per_worker "${whole[@]}" >"$STATE/files"
    one_per_worker "${extents[@]}" >"$STATE/extents"
    read -ra whole <"$STATE/files"
    read -ra extents <"$STATE/extents"
    for i in 2 3 4 5; do
        node_run "$i" tc qdisc add dev eth0 root tbf rate "${RATE}bps" burst 128k latency 50ms
    done
    figure cluster parallel_files "$(calc "$(ranges read "${whole[@]}") / (4 * $RATE)")" ratio
    figure cluster parallel_extents "$(calc "$(ranges read "${extents[@]}") / (4 * $RATE)")" ratio
    settle
    figure cluster parallel_mapped "$(calc "$(ranges map "${extents[@]}") / (4 * $RATE)")" ratio
    figure cluster parallel_client_peak_mb "$(peak_mb "${NODE_CLIENTS[1]}")" MiB
}
