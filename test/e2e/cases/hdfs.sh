# A data set whose files are in a real HDFS: names, bytes, and a file that is replaced under its readers.
# shellcheck shell=bash

. test/hdfs/hdfs.sh
hdfs_programs
stop_more() { stop_hdfs; }
start_hdfs "$STATE/hdfs"

encoded() {
    python3 -c 'import sys, urllib.parse; print(urllib.parse.quote(sys.argv[1]))' "$1"
}

put() { # put FILE PATH
    hdfs_web "CREATE&overwrite=true" "$(encoded "$2")" -X PUT -T "$1"
}

make_mirror "$ORIGIN" 8
(cd "$ORIGIN" && find . -type f -printf '%P\n') | while read -r file; do
    put "$ORIGIN/$file" "/data/$file"
done

cat >"$STATE/dataset.yaml" <<YAML
apiVersion: data.fluid.io/v1alpha1
kind: Dataset
metadata:
  name: hbase
spec:
  mounts:
    - mountPoint: hdfs://127.0.0.1:$HDFS_PORT/data
      name: hbase
      options:
        dfs.namenode.http-address: 0.0.0.0:$HDFS_WEB
        goosefs.underfs.hdfs.user: root
YAML
runtime
mkdir "$STATE/mnt"
expect "a data set that can be read" up_data_set --mount "$STATE/mnt"
expect "all files, with their names and bytes" diff -r "$ORIGIN" "$STATE/mnt/hbase"

noise 99 $((4 << 20 | 1)) >"$STATE/new"
put "$STATE/new" /data/hbase-2.5.10-src.tar.gz
expect "the names to be read again" goosefs fs loadMetadata -R -F /
wait_for 60 "the new file to be seen" cmp "$STATE/new" "$STATE/mnt/hbase/hbase-2.5.10-src.tar.gz"
