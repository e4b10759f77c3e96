# A data set that is written by two mounts, as two machines have them, and whose processes are killed.
# Sourced, not run. Uses STATE; the data set's own mount is at $STATE/up, the two are $STATE/first and $STATE/second.
# shellcheck shell=bash

FSX_VERSION=0.3.2

keeperctl() {
    fuse-keeperctl --socket "$STATE/node/up/keeper.sock" "$@"
}

# client_of MOUNT: the process that serves it; fails while there is none.
client_of() {
    keeperctl --json stat "$1" | grep '"state": *"serving"' | grep -oP '"pid": *\K[0-9]+'
}

# start_writable [OPTION...] ORIGIN
start_writable() {
    mkdir -p "$STATE/up"
    expect "a data set that can be written" goosefs up --detach --writable "$@" "$STATE/up"
    mount_twice
}

# mount_twice: the two mounts, of a running data set named "up".
mount_twice() {
    export GOOSEFS_CONF_DIR="$STATE/node/up/goosefs/default/up/conf"
    : >"$STATE/kills.txt"
    mkdir -p "$STATE/first" "$STATE/second"
    sed '/^goosefs.fuse.mount.point=/d' "$STATE"/node/up/run/up-fuse-*.properties >"$STATE/mount.properties"
    [ -z "${GFS_WRITES_LOG:-}" ] || echo "goosefs.log.level=$GFS_WRITES_LOG" >>"$STATE/mount.properties"
    chmod 644 "$STATE/mount.properties"
    # They end with the keeper, and that with the data set.
    local name
    for name in first second; do
        expect "the $name mount" keeperctl mount --writable \
            --log "$STATE/$name.log" "$name" "$STATE/$name" -- "$(command -v goosefs-fuse)" \
            --properties "$STATE/mount.properties" "$STATE/$name"
    done
}

expect_all_records_applied() {
    ! grep "had no effect" "$STATE"/node/up/log/up-master-*.log || fail "the masters have refused acknowledged changes"
}

has_no_hidden_names() {
    goosefs fs persist / && [ -z "$(find "$ORIGIN" -name '.goosefs.open-*')" ]
}

# victims_of KIND: one of the processes of that kind.
victims_of() {
    local found=()
    case $1 in
    fuse) mapfile -t found < <(pgrep -f "^([^ ]*/)?goosefs-fuse --properties $STATE/mount.properties") ;;
    leader) found=("$(process_pid "$(goosefs fs leader 2>/dev/null)")") ;;
    *) mapfile -t found < <(pgrep -f "^([^ ]*/)?goosefs-$1 --properties $STATE/") ;;
    esac
    [ ${#found[@]} -gt 0 ] || return 0
    echo "${found[RANDOM % ${#found[@]}]}"
}

# kill_some KIND
kill_some() {
    local pid
    for pid in $(victims_of "$1"); do
        [[ $pid =~ ^[0-9]+$ ]] || continue
        echo "$(date +%T.%3N) $1 $pid" >>"$STATE/kills.txt"
        kill -KILL "$pid" 2>/dev/null || true
    done
}

# fsx_program: its path.
fsx_program() {
    local dir
    dir=$(installed "fsx-$FSX_VERSION" fsx) && echo "$dir/bin/fsx"
}

# mount_read_only: a third mount, at $STATE/read-only.
mount_read_only() {
    mkdir -p "$STATE/read-only"
    sed '/^goosefs.fuse.writable=/d' "$STATE/mount.properties" >"$STATE/read-only.properties"
    chmod 644 "$STATE/read-only.properties"
    expect "a read-only mount" keeperctl mount --log "$STATE/read-only.log" read-only "$STATE/read-only" -- \
        "$(command -v goosefs-fuse)" --properties "$STATE/read-only.properties" "$STATE/read-only"
}
