# A real HDFS on 127.0.0.1: one name node, one data node. Sourced, not run.
# shellcheck shell=bash
#
# Its jars come from Maven Central, once, and are kept outside the tree. start_hdfs sets HDFS_PORT (of the
# name node's own protocol) and HDFS_WEB.

HDFS_PIDS=()

HDFS_VERSION=$(sed -n 's/.*<hadoop.version>\(.*\)<.*/\1/p' test/hdfs/pom.xml)

# For script/setup. Needs Java and Maven.
install_hdfs() {
    install_once "hdfs-$HDFS_VERSION" mvn -q -B -f test/hdfs/pom.xml dependency:copy-dependencies \
        -DincludeScope=runtime "-DoutputDirectory=$TOOLS/hdfs-$HDFS_VERSION"
}

# Sets HDFS_JARS, or fails when they are not installed.
hdfs_programs() {
    HDFS_JARS=$(installed "hdfs-$HDFS_VERSION" hdfs) || exit 1
}

hdfs_property() {
    echo "<property><name>$1</name><value>$2</value></property>"
}

# The data node takes free ports; the name node's are known before, for its clients.
hdfs_configure() {
    local dir=$1 name
    # Empty web pages: the jar leaves them to the distribution.
    mkdir -p "$dir"/conf/webapps/{hdfs,datanode}/WEB-INF "$dir/conf/webapps/static"
    {
        echo "<configuration>"
        hdfs_property fs.defaultFS "hdfs://127.0.0.1:$HDFS_PORT"
        hdfs_property hadoop.tmp.dir "$dir/data"
        hdfs_property dfs.namenode.http-address "127.0.0.1:$HDFS_WEB"
        hdfs_property dfs.namenode.safemode.extension 0
        hdfs_property dfs.permissions.superusergroup root
        hdfs_property dfs.ls.limit 3 # batches, as of long directories
        hdfs_property dfs.replication 1
        hdfs_property hadoop.proxyuser.root.hosts 127.0.0.1 # HttpFS acts for its users
        hdfs_property hadoop.proxyuser.root.groups '*'
        hdfs_property dfs.datanode.hostname 127.0.0.1
        for name in address ipc.address http.address; do
            hdfs_property "dfs.datanode.$name" 127.0.0.1:0
        done
        echo "</configuration>"
    } >"$dir/conf/hdfs-site.xml"
    cp "$dir/conf/hdfs-site.xml" "$dir/conf/core-site.xml"
    cat >"$dir/conf/log4j.properties" <<'TEXT'
log4j.rootLogger=INFO,out
log4j.appender.out=org.apache.log4j.ConsoleAppender
log4j.appender.out.layout=org.apache.log4j.PatternLayout
log4j.appender.out.layout.ConversionPattern=%d %p %c{1}: %m%n
TEXT
}

# hdfs_web OPERATION PATH [CURL-ARGUMENT...]: PATH is encoded; leads to the data node where it has to.
hdfs_web() {
    local operation=$1 path=$2
    shift 2
    curl -fsSL "$@" "http://127.0.0.1:$HDFS_WEB/webhdfs/v1$path?user.name=root&op=$operation"
}

# A file can be written: the name node has left its safe mode, and knows the data node.
hdfs_writes() {
    echo probe | hdfs_web "CREATE&overwrite=true" /probe -X PUT -T - && hdfs_web DELETE /probe -X DELETE
}

# start_hdfs DIR
start_hdfs() {
    local dir=$1 node=org.apache.hadoop.hdfs.server
    HDFS_PORT=$(free_port)
    HDFS_WEB=$(free_port)
    hdfs_configure "$dir"

    local java=(java -Xmx256m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -cp "$dir/conf:$HDFS_JARS/*")
    "${java[@]}" $node.namenode.NameNode -format -nonInteractive >"$dir/format.txt" 2>&1 ||
        fail "can't make a name node's directory, see $dir/format.txt"
    "${java[@]}" $node.namenode.NameNode >"$dir/namenode.txt" 2>&1 &
    HDFS_PIDS+=($!)
    "${java[@]}" $node.datanode.DataNode >"$dir/datanode.txt" 2>&1 &
    HDFS_PIDS+=($!)
    wait_for 360 "HDFS (see $dir)" hdfs_writes
}

stop_hdfs() {
    [ ${#HDFS_PIDS[@]} -gt 0 ] || return 0
    kill -KILL "${HDFS_PIDS[@]}" 2>/dev/null || true
    wait "${HDFS_PIDS[@]}" 2>/dev/null || true
    HDFS_PIDS=()
}
