# Changes that the previous release has acknowledged and no master knows of survive the upgrade: the records in a delegation's log, and
# writes that are gathered in the client's session.
# shellcheck shell=bash

SERVERS=("${MASTERS[@]/#/master-}" "${WORKERS[@]/#/worker-}")

pids_of() {
    local name
    for name; do echo "${PIDS[$name]}"; done
}

install_programs "$(release_programs "$PREVIOUS_RELEASE")"
start_masters
start_workers
start_keeper
mkdir "$STATE/local" "$STATE/native"
goosefs fs mount /local "file://$STATE/local"
mount_client first --writable
start holder python3 -B test/upgrade/hold_changes.py "$STATE"/{first/local,native} \
    "$(pids_of "${MASTERS[@]/#/master-}")" "$(pids_of "${WORKERS[@]/#/worker-}")"
wait_for 120 "changes that stopped masters and workers cannot have" grep -x held "$STATE/log/holder.log"

install_programs "$BIN"
for name in "${SERVERS[@]}"; do
    kill -KILL "${PIDS[$name]}"
    wait "${PIDS[$name]}" 2>/dev/null || true
done
replace_client first
start_masters
start_workers

stop holder
mount_client second --writable
for mount in first second; do
    expect "$mount to have the changes" same_tree "$STATE/native" "$STATE/$mount/local"
done
wait_for 120 "the origin to have them" same_tree "$STATE/native" "$STATE/local"
stop_cluster
