# What benchmarks share: figures as JSON lines, memory of a process. Sourced, not run.
# shellcheck shell=bash

# figure BENCH NAME VALUE UNIT [PEER PEER_VALUE]
figure() {
    if [ $# -eq 6 ]; then
        awk -v b="$1" -v n="$2" -v v="$3" -v u="$4" -v p="$5" -v pv="$6" 'BEGIN {
            printf "{\"bench\":\"%s\",\"name\":\"%s\",\"value\":%g,\"unit\":\"%s\",\"peer\":\"%s\",\"peer_value\":%g,\"ratio\":%.3f}\n",
                b, n, v, u, p, pv, pv == 0 ? 0 : v / pv }'
    else
        awk -v b="$1" -v n="$2" -v v="$3" -v u="$4" 'BEGIN {
            printf "{\"bench\":\"%s\",\"name\":\"%s\",\"value\":%g,\"unit\":\"%s\"}\n", b, n, v, u }'
    fi
}

# rss_mb PID: resident memory in MiB.
rss_mb() {
    awk '/^VmRSS:/ { printf "%.1f", $2 / 1024 }' "/proc/$1/status"
}

# median of the numbers on stdin, one per line.
median() {
    sort -n | awk '{ v[NR] = $1 } END { print NR % 2 ? v[(NR + 1) / 2] : (v[NR / 2] + v[NR / 2 + 1]) / 2 }'
}

# state_dir NAME: $STATE is a directory on the disk of the working tree, removed at the end.
state_dir() {
    mkdir -p build
    STATE=$(mktemp -d "build/$1-XXXXXX")
    trap 'rm -rf --one-file-system "$STATE"' EXIT
}

# value WHO WHAT NAME: median of the lines "NAME number" in $STATE/WHO-WHAT.
value() {
    awk -v name="$3" '$1 == name { print $2 }' "$STATE/$1-$2" | median
}

# figures_of BENCH VARIABLE PROGRAM: runs it; what it writes into the file that VARIABLE names, lines of "name
# value unit", are the figures.
figures_of() {
    local name value unit
    FIGURES=$(mktemp)
    trap 'rm -f "$FIGURES"' EXIT
    env "$2=$FIGURES" "$3" >&2
    while read -r name value unit; do
        figure "$1" "$name" "$value" "$unit"
    done <"$FIGURES"
}

# free_ports: the first of six neighbours nobody listens on.
free_ports() {
    local base offset
    for base in $(shuf -i 20000-32000 -n 50); do
        for offset in 0 1 2 3 4 5; do
            if (exec 3<>"/dev/tcp/127.0.0.1/$((base + offset))") 2>/dev/null; then
                continue 2
            fi
        done
        echo "$base"
        return 0
    done
    fail "no six free ports between 20000 and 32000"
}

# beside NAME UNIT PEER: medians of $STATE/mine and $STATE/peers, whose lines were taken by turns. The ratio is that of
# the pairs: what else runs on the machine changes from one to the next. BENCH is the benchmark's name.
beside() {
    local ratio
    ratio=$(paste "$STATE/mine" "$STATE/peers" | awk '{ print $1 / $2 }' | median)
    figure "$BENCH" "$1" "$(median <"$STATE/mine")" "$2" "$3" "$(median <"$STATE/peers")" |
        sed "s/\"ratio\":[^}]*/\"ratio\":$(printf %.3f "$ratio")/"
    rm "$STATE/mine" "$STATE/peers"
}

# speed MB COMMAND...: MiB/s at which it prints so many.
speed() {
    local start
    start=$(now_ms)
    "${@:2}" >/dev/null
    awk -v mb="$1" -v ms=$(($(now_ms) - start)) 'BEGIN { print mb * 1000 / ms }'
}

# find_socket: the directory of the worker's unix socket, for remote_cat. It is not part of what is timed.
find_socket() {
    SOCKET_DIR=$(dirname "$(find "$GOOSEFS_STATE_DIR" /dev/shm -name data.sock 2>/dev/null | head -1)")
}

# remote_cat PATH: `goosefs fs cat` where the worker's unix socket can't be seen, as on another machine.
remote_cat() {
    unshare -m sh -c 'mount -t tmpfs none "$1" && exec goosefs fs cat "$2"' sh "$SOCKET_DIR" "$1"
}
