# Three masters, two workers, keeper and node plugin as separate processes, each started from the
# program that is installed at that moment. Sourced after machine.sh and script/lib/node.sh, not run.
# shellcheck shell=bash

MASTERS=(1 2 3)
WORKERS=(1 2)
NODE=$STATE/node/hbase # where script/lib/node.sh has the plugin look for keeper and data set
CONF=$NODE/goosefs/default/hbase/conf/goosefs-site.properties
WEB=http://127.0.0.1:8080
declare -A PIDS

configure_cluster() {
    mkdir -p "$(dirname "$CONF")"
    echo "goosefs.master.rpc.addresses=127.0.0.1:9200,127.0.0.2:9200,127.0.0.3:9200" >"$CONF"
    export GOOSEFS_CONF_DIR=${CONF%/*} GOOSEFS_UNDERFS_LOCAL_ROOTS=$STATE
}

# start NAME COMMAND...
start() {
    "${@:2}" >>"$STATE/log/$1.log" 2>&1 &
    PIDS[$1]=$!
}

# stop NAME...: all at once, with SIGTERM, after which each has to exit with status 0.
stop() {
    local name
    for name in "$@"; do
        kill -TERM "${PIDS[$name]}"
    done
    for name in "$@"; do
        wait "${PIDS[$name]}" || fail "$name ended with status $? at SIGTERM"
        unset "PIDS[$name]"
    done
}

# start_origin: serves $STATE/web.
start_origin() {
    cat >"$STATE/nginx.conf" <<CONF
daemon off;
master_process off;
user root;
pid $STATE/nginx.pid;
events {}
http {
    access_log off;
    client_body_temp_path /run/nginx; proxy_temp_path /run/nginx; fastcgi_temp_path /run/nginx;
    uwsgi_temp_path /run/nginx; scgi_temp_path /run/nginx;
    charset utf-8;
    server { listen ${WEB#http://}; root $STATE/web; autoindex on; }
}
CONF
    start origin nginx -e stderr -c "$STATE/nginx.conf"
    wait_for 30 "the web server" curl -fs "$WEB/"
}

# master N [OPTION...], worker N: become the process.
master() {
    exec goosefs-master --properties "$CONF" --hostname "127.0.0.$1" --bind-host "127.0.0.$1" \
        --journal-addresses 127.0.0.1:9202,127.0.0.2:9202,127.0.0.3:9202 --journal-folder "$STATE/master-$1/journal" \
        --metastore-dir "$STATE/master-$1/metastore" "${@:2}"
}

worker() {
    exec goosefs-worker --properties "$CONF" --hostname "127.0.1.$1" --bind-host "127.0.1.$1" \
        -Dgoosefs.worker.tieredstore.level0.dirs.{path="$STATE/worker-$1",quota=1GB,mediumtype=HDD}
}

start_masters() {
    local n
    for n in "${MASTERS[@]}"; do
        start "master-$n" master "$n" "$@"
    done
    for n in "${MASTERS[@]}"; do
        wait_for_master "$n"
    done
}

stop_masters() {
    stop "${MASTERS[@]/#/master-}"
}

# leader: prints its number.
leader() {
    local host
    host=$(goosefs fs leader) && echo "${host##*.}"
}

# wait_for_master N, wait_for_worker N: for what Kubernetes waits for before it replaces the next pod.
wait_for_master() {
    wait_for 60 "master $1" curl -fs "http://127.0.0.$1:9201/readyz"
}

wait_for_worker() {
    wait_for 60 "worker $1" curl -fs "http://127.0.1.$1:9204/healthz"
}

start_workers() {
    local n
    for n in "${WORKERS[@]}"; do
        start "worker-$n" worker "$n"
    done
    for n in "${WORKERS[@]}"; do
        wait_for_worker "$n"
    done
}

stop_workers() {
    stop "${WORKERS[@]/#/worker-}"
}

keeperctl() {
    fuse-keeperctl --socket "$NODE/keeper.sock" "$@"
}

start_keeper() {
    start keeper fuse-keeper --socket "$NODE/keeper.sock" --leave
    wait_for 60 "the keeper" keeperctl list
}

# mount_client NAME [--writable]: mounts the namespace at $STATE/NAME.
mount_client() {
    mkdir -p "$STATE/$1"
    keeperctl mount "${@:2}" --log "$STATE/log/$1.log" "$1" "$STATE/$1" -- "$STATE/bin/goosefs-fuse" \
        --properties "$CONF" ${2:+-Dgoosefs.fuse.writable=true} "$STATE/$1" >/dev/null
}

# mount_ids: of all mounts of the keeper.
mount_ids() {
    keeperctl list | awk 'NR > 1 { print $1 }'
}

is_serving() {
    keeperctl stat "$1" | grep -qiw serving
}

client_pid() {
    keeperctl --json stat "$1" | sed -E 's/.*"pid": ?([0-9]+).*/\1/'
}

stop_plugin() {
    PIDS[plugin]=$PLUGIN_PID
    stop plugin
    cat "$STATE/csi/plugin.log" >>"$STATE/log/plugin.log"
    PLUGIN_PID=
}

# stop_cluster: in order, so that sanitizers can report at each process's exit.
stop_cluster() {
    local id
    if [ -n "$PLUGIN_PID" ]; then
        unmount_volume
        stop_plugin
    fi
    if [ -n "${PIDS[keeper]:-}" ]; then
        for id in $(mount_ids); do
            keeperctl unmount "$id" >/dev/null
        done
    fi
    stop "${!PIDS[@]}"
}

# ---- replacing processes ----

replace_master() {
    stop "master-$1"
    start "master-$1" master "$1"
    wait_for_master "$1"
}

replace_worker() {
    stop "worker-$1"
    start "worker-$1" worker "$1"
    wait_for_worker "$1"
}

# The new keeper has to take over the clients as they run: a new mount would lose open files.
replace_keeper() {
    local id
    local -A clients
    for id in $(mount_ids); do
        clients[$id]=$(client_pid "$id")
    done
    stop keeper
    start_keeper
    for id in "${!clients[@]}"; do
        wait_for 60 "the new keeper to hold $id" is_serving "$id"
        expect "the same client of $id" test "$(client_pid "$id")" = "${clients[$id]}"
    done
}

replace_client() {
    keeperctl restart "$1" >/dev/null
    expect "the installed client on $1" runs_installed "$(client_pid "$1")" goosefs-fuse
}

replace_plugin() {
    stop_plugin
    start_plugin
}
