# The worker of c1dc7b61 would delete files that the masters' journal has lost, so it has to refuse
# a directory that holds some. The way back of docs/upgrades.md keeps them.
# shellcheck shell=bash

OLD=$(release_programs c1dc7b61)

install_programs "$BIN"
mkdir "$STATE/local"
pattern 40 100000 >"$STATE/precious"
start_masters --write-type MUST_CACHE
start_workers
goosefs fs mount /local "file://$STATE/local"
start_keeper
mount_client first --writable
dd if="$STATE/precious" of="$STATE/first/local/precious" conv=fsync status=none
keeperctl unmount first

stop_masters
rm -r "$STATE"/master-*
start_masters
goosefs fs mount /local "file://$STATE/local"
for n in "${WORKERS[@]}"; do
    wait_for 90 "worker $n to keep the orphan" grep -qx 'goosefs worker data 2' "$STATE/worker-$n/goosefsworker/FORMAT"
done
stop_workers

install_programs "$OLD" goosefs-worker
for n in "${WORKERS[@]}"; do
    expect_refusal "holds data of another version" worker "$n"
done

install_programs "$BIN" goosefs-worker
start_workers
lists_both_copies() {
    goosefs fsadmin orphans | grep -E ' 100000 +2 '
}
wait_for 90 "the masters to list the orphan" lists_both_copies
goosefs fsadmin orphans --restore
timeout 120 goosefs fs persist /
stop_workers
rm -r "$STATE"/worker-*
install_programs "$OLD"
start_workers
# The file's first label may lack its path, and then it is restored to lost+found.
restored=$(cd "$STATE" && find local -type f)
goosefs fs cat "/$restored" | cmp - "$STATE/precious"
stop_cluster
