# serve_NAME DIR: starts a store in DIR, at $ENDPOINT, and returns when it answers. Sourced, not run.
# The ports are fixed because each store has a network namespace of its own.
# shellcheck shell=bash

PORT=9000
START_SECONDS=240
export ENDPOINT=http://127.0.0.1:$PORT
export ADMIN_KEY=admin-key ADMIN_SECRET=admin-secret-7c41d9
# A second user, whom clients.py limits to a prefix.
export TEAM_KEY=team-key TEAM_SECRET=team-secret-52be08

await_answer() {
    wait_for $START_SECONDS "the store (see $1)" curl -sS -m 5 -o /dev/null "$ENDPOINT/"
}

serve_minio() {
    local tool
    tool=$(installed "$MINIO" stores)
    MINIO_ROOT_USER=$ADMIN_KEY MINIO_ROOT_PASSWORD=$ADMIN_SECRET MINIO_UPDATE=off MINIO_BROWSER=off \
        "$tool/bin/minio" server --quiet --address "127.0.0.1:$PORT" "$1/data" >"$1/server.txt" 2>&1 &
    wait_for $START_SECONDS "MinIO (see $1)" curl -fsS -m 5 "$ENDPOINT/minio/health/cluster"
}

serve_seaweedfs() {
    local tool
    tool=$(installed "$SEAWEEDFS" stores)
    cat >"$1/s3.json" <<JSON
{"identities": [
  {"name": "admin", "credentials": [{"accessKey": "$ADMIN_KEY", "secretKey": "$ADMIN_SECRET"}],
   "actions": ["Admin", "Read", "List", "Tagging", "Write"]},
  {"name": "team", "credentials": [{"accessKey": "$TEAM_KEY", "secretKey": "$TEAM_SECRET"}],
   "actions": ["Read:shared/team/*", "List:shared/team/*", "Tagging:shared/team/*", "Write:shared/team/*"]}]}
JSON
    # Its sockets have fixed names in /tmp, which it gets for itself.
    # shellcheck disable=SC2016
    (cd "$1" && exec unshare --mount sh -c 'mount -t tmpfs none /tmp && exec "$@"' weed "$tool/bin/weed" server \
        -dir=/tmp -ip=127.0.0.1 -master.telemetry=false -master.peers=none -master.volumeSizeLimitMB=256 \
        -volume.max=64 -s3 "-s3.port=$PORT" -s3.config=s3.json) >"$1/server.txt" 2>&1 &
    await_answer "$1"
}

serve_rclone() {
    local tool
    tool=$(installed "$RCLONE" stores)
    mkdir "$1/data"
    "$tool/bin/rclone" --config /dev/null serve s3 --addr "127.0.0.1:$PORT" --auth-key "$ADMIN_KEY,$ADMIN_SECRET" \
        "$1/data" >"$1/server.txt" 2>&1 &
    await_answer "$1"
}

serve_moto() {
    "$PYTHON" -m moto.server --host 127.0.0.1 --port $PORT >"$1/server.txt" 2>&1 &
    await_answer "$1"
}

serve_versitygw() {
    local program
    program=$(store_program)
    mkdir "$1"/{data,versions,users}
    ROOT_ACCESS_KEY=$ADMIN_KEY ROOT_SECRET_KEY=$ADMIN_SECRET "$program" --keep-alive --port "127.0.0.1:$PORT" \
        --iam-dir "$1/users" posix --versioning-dir "$1/versions" "$1/data" >"$1/server.txt" 2>&1 &
    await_answer "$1"
    quietly "$program" admin --access "$ADMIN_KEY" --secret "$ADMIN_SECRET" --endpoint-url "$ENDPOINT" \
        create-user --access "$TEAM_KEY" --secret "$TEAM_SECRET" --role user
}

configure_ceph() {
    local lib
    lib=$(installed "$CEPH" stores)/usr/lib/$(uname -m)-linux-gnu
    cat >"$1/ceph.conf" <<CONF
[global]
fsid = 6f6f7365-6673-4000-8000-000000000001
mon host = v2:127.0.0.1:3300
public addr = 127.0.0.1
auth cluster required = none
auth service required = none
auth client required = none
ms mon client mode = crc
run dir = $1
crash dir = $1
admin socket =
log file = $1/\$name.txt
mon cluster log file = $1/cluster.txt
plugin dir = $lib/ceph
erasure code dir = $lib/ceph/erasure-code
osd class dir = $lib/rados-classes
mon data = $1/mon
mon data avail crit = 0
paxos propose interval = 0.02
osd data = $1/osd
osd objectstore = memstore
memstore device bytes = 2147483648
osd crush chooseleaf type = 0
osd pool default size = 1
osd pool default pg num = 1
osd pool default pgp num = 1
osd pool default pg autoscale mode = off
rgw data = $1/rgw
rgw frontends = beast endpoint=127.0.0.1:$PORT
rgw thread pool size = 32
rgw override bucket index max shards = 1
rgw enable gc threads = false
rgw enable lc threads = false
CONF
}

# One monitor, one OSD that keeps its objects in memory, and the gateway.
serve_ceph() {
    export CEPH_CONF=$1/ceph.conf
    configure_ceph "$1"
    mkdir "$1"/{mon,osd,rgw}
    quietly with_ceph monmaptool --create --fsid "$(sed -n 's/^fsid = //p' "$CEPH_CONF")" \
        --addv a '[v2:127.0.0.1:3300]' "$1/monmap"
    quietly with_ceph ceph-mon --id a --mkfs --monmap "$1/monmap"
    with_ceph ceph-mon --id a --foreground >"$1/mon.txt" 2>&1 &
    quietly with_ceph ceph --connect-timeout $START_SECONDS osd create
    quietly with_ceph ceph-osd --id 0 --mkfs
    with_ceph ceph-osd --id 0 --foreground >"$1/osd.txt" 2>&1 &
    with_ceph radosgw --foreground >"$1/server.txt" 2>&1 &
    await_answer "$1"
    quietly with_ceph radosgw-admin user create --uid admin --display-name admin \
        --access-key "$ADMIN_KEY" --secret "$ADMIN_SECRET"
    quietly with_ceph radosgw-admin user create --uid team --display-name team \
        --access-key "$TEAM_KEY" --secret "$TEAM_SECRET"
}

# serve_mock DIR PROFILE
serve_mock() {
    "$PYTHON" test/stores/mock/server.py --port $PORT --profile "$2" --access-key "$ADMIN_KEY" \
        --secret-key "$ADMIN_SECRET" --verbose >"$1/server.txt" 2>&1 &
    await_answer "$1"
}

serve_hdfs() {
    hdfs_programs
    start_hdfs "$1"
    export NAME_NODE=http://127.0.0.1:$HDFS_WEB
    ENDPOINT=$NAME_NODE
}

# The gateway in front of a real HDFS. Results are verified at the name node.
serve_httpfs() {
    local jars conf=$1/httpfs
    jars=$(installed "$HTTPFS" stores)
    mkdir -p "$1/hdfs" "$conf"
    serve_hdfs "$1/hdfs"
    ENDPOINT=http://127.0.0.1:$PORT
    cp "$1"/hdfs/conf/{core-site.xml,hdfs-site.xml} "$conf"
    cp "$1/hdfs/conf/log4j.properties" "$conf/httpfs-log4j.properties"
    echo "$ADMIN_SECRET" >"$conf/httpfs-signature.secret"
    {
        echo "<configuration>"
        hdfs_property httpfs.http.hostname 127.0.0.1
        hdfs_property httpfs.http.port $PORT
        echo "</configuration>"
    } >"$conf/httpfs-site.xml"
    java -Xmx256m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 --add-opens java.base/java.lang=ALL-UNNAMED \
        -cp "$conf:$jars/*" \
        -Dhttpfs.{home,config,log,temp}.dir="$conf" org.apache.hadoop.fs.http.server.HttpFSServerWebServer \
        >"$1/server.txt" 2>&1 &
    wait_for $START_SECONDS "HttpFS (see $1)" curl -fsS -m 30 "$ENDPOINT/webhdfs/v1/?user.name=root&op=GETFILESTATUS"
}
