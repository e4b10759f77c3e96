# What goosefs/ufs writes to a directory, a bucket and HDFS, and reads back from there: test/integration/ufs_writes_test.cc.
# shellcheck shell=bash

. test/hdfs/hdfs.sh
stop_more() { stop_hdfs; }
GFS_TEST_STORE=$(store_program)
export GFS_TEST_STORE GFS_TEST_TLS="$STATE/tls"
mkdir "$GFS_TEST_TLS"
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -days 1 -subj /CN=store \
    -addext subjectAltName=IP:127.0.0.1 -keyout "$GFS_TEST_TLS/key" -out "$GFS_TEST_TLS/cert" 2>"$STATE/openssl.txt"
hdfs_programs
start_hdfs "$STATE/hdfs"
export GFS_TEST_HDFS=webhdfs://127.0.0.1:$HDFS_WEB
"$BIN/../test/ufs_writes_test" >"$STATE/tests.txt" 2>&1 || {
    grep -a -B 20 '^\[  FAILED' "$STATE/tests.txt" | cut -c 1-300 >&2
    fail "a write went wrong, see $STATE/tests.txt"
}
! grep -a '^\[  SKIPPED' "$STATE/tests.txt" || fail "cases were skipped although their servers run"
