# Today's programs open what the masters, workers, keeper and plugin of a release left behind, in
# the fixture $1.
# shellcheck shell=bash

BACKUP=$STATE/backups/namespace.gz

# expect_cached DIR: names and bytes come from the fixture, since the origin is not running.
expect_cached() {
    expect "what was listed before the snapshot" same_tree "$STATE/web/early" "$1/early"
    expect "what was listed after the snapshot" same_tree "$STATE/web/late" "$1/late"
}

tar -xf "$1" -C "$STATE"
install_programs "$BIN"
web_tree "$STATE/web"
changed_tree "$STATE/expected"

say "in the same boot: the metastore is used as it is, and keeper and plugin know their mounts"
for n in "${MASTERS[@]}"; do
    expect "a whole journal" goosefs journal verify "$STATE/master-$n/journal" >/dev/null
done
start_masters
start_workers
start_keeper
wait_for 60 "the keeper to mount the data set again" is_serving default.hbase
start_plugin
expect "the plugin to know its volume" grep -q ' volumes=1 ' "$STATE/csi/plugin.log"
mount_volume
expect_cached "$TARGET/hbase"
if [ -e "$BACKUP" ]; then
    wait_for 60 "the keeper to make the writable mount again" is_serving first
    expect_changes "$STATE/first/local"
fi
! grep rebuilding "$STATE"/log/master-*.log || fail "a metastore was not used"
stop_cluster

say "after a reboot: the namespace comes from snapshot and log, and cached blocks are verified"
rm -rf "$STATE"/{master,worker}-*
tar -xf "$1" -C "$STATE" --wildcards 'master-*' 'worker-*'
echo "$LATER_BOOT" >/run/boot_id
start_masters
start_workers
start_keeper
mount_client first --writable
expect "a rebuilt metastore" grep -q rebuilding "$STATE/log/master-1.log"
expect_cached "$STATE/first/hbase"
start_origin
expect "a file that was not cached" cmp "$STATE/web/cold" "$STATE/first/hbase/cold"
if [ -e "$BACKUP" ]; then
    expect_changes "$STATE/first/local"
    expect_upload /local
    stop_cluster

    say "new masters begin with the backup"
    rm -rf "$STATE"/{master,worker}-* "$STATE/local"
    local_tree "$STATE/local"
    start_origin
    start_masters --init-from-backup "$BACKUP"
    start_workers
    start_keeper
    wait_for 60 "the restored namespace" goosefs fs test -f /local/old/kept
    mount_client first --writable
    expect "the read-only mount" same_tree "$STATE/web" "$STATE/first/hbase"
    expect "the writable mount" same_tree "$STATE/local" "$STATE/first/local"
    expect "an attribute that only the backup has" has_tag "$STATE/first/local/old/kept"
fi
stop_cluster
