# Writes the fixture `cluster` with the release $1. Nothing is shut down: the machine's end kills all
# processes, so that journals have a tail, and keeper and plugin leave their state behind.
# shellcheck shell=bash

install_programs "$BIN"
mkdir "$STATE/backups"
web_tree "$STATE/web"
start_origin
start_masters
start_workers
start_keeper
start_plugin
goosefs fs mount /hbase "$WEB/"
mount_volume
same_tree "$STATE/web/early" "$TARGET/hbase/early"

if can_write "$1"; then
    local_tree "$STATE/local"
    goosefs fs mount /local "file://$STATE/local"
    mount_client first --writable
    same_tree "$STATE/local" "$STATE/first/local"
    set_tag "$STATE/first/local/old/kept"
    goosefs fsadmin backup "$STATE/backups/namespace.gz"
    mv "$STATE/local" "$STATE/local.away"
    early_changes "$STATE/first/local"
fi

for n in "${MASTERS[@]}"; do
    goosefs "-Dgoosefs.master.rpc.addresses=127.0.0.$n:9200" fsadmin journal checkpoint
    wait_for 30 "the snapshot of master $n" compgen -G "$STATE/master-$n/journal/raft/snapshot-*.img"
done

same_tree "$STATE/web/late" "$TARGET/hbase/late"
if can_write "$1"; then
    late_changes "$STATE/first/local"
    find "$STATE/first/local" -type f -exec sync {} +
fi

# A worker records cached blocks in the background, and at the latest when it stops.
stop_workers
