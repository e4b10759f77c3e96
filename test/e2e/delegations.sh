# What the cases on delegations share: two mounts of a directory, WORKERS [2] workers, and the steps of delegations.py.
# RETRY: how long calls wait for the masters.
# shellcheck shell=bash

. script/lib/writable.sh

stop_more() {
    umount -l "$STATE/first" 2>/dev/null || true
}

# run_steps STEP...: a step that fails may leave processes frozen, which `goosefs down` would wait for.
run_steps() {
    local status=0
    timeout 600 python3 test/e2e/delegations.py "$STATE" "$ORIGIN" "$@" || status=$?
    pkill -CONT -f -- "--properties $STATE/" || true
    return $status
}

mkdir -p "$ORIGIN"
start_writable --workers "${WORKERS:-2}" ${RETRY:+--property "goosefs.user.rpc.retry.max.duration=$RETRY"} "file://$ORIGIN"
