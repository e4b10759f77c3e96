# A kernel before 6.9 is named by the doctor, and by the error of a mount with cluster locks. A later one gives no cause for either.
# shellcheck shell=bash

. script/lib/writable.sh

mkdir -p "$ORIGIN" "$STATE/locked"
start_writable "file://$ORIGIN"
sed 's/^goosefs.fuse.locks=.*/goosefs.fuse.locks=cluster/' "$STATE/mount.properties" >"$STATE/locked.properties"
chmod 644 "$STATE/locked.properties"

mount_with_locks() {
    fuse-keeperctl --socket "$STATE/node/up/keeper.sock" mount --writable locked "$STATE/locked" -- \
        "$(command -v goosefs-fuse)" --properties "$STATE/locked.properties" "$STATE/locked"
}

doctor_warns() {
    goosefs fsadmin doctor >"$STATE/doctor.txt" && grep -q "can fail writes in flight" "$STATE/doctor.txt"
}

knows_clients() {
    local address
    address=$(awk '$2 == "up-master-0" { print $1 }' "$STATE/node/up/hosts")
    [[ $(curl -sf "http://$address:26001/api/v1/overview") == *"$STATE/first"* ]]
}

if printf '6.9\n%s\n' "$(uname -r)" | sort --check=quiet --version-sort; then
    expect "a mount with cluster locks" mount_with_locks
    wait_for 60 "the leader to hear from the clients" knows_clients
    expect "a content doctor" goosefs fsadmin doctor >"$STATE/doctor.txt"
    ! grep "in flight" "$STATE/doctor.txt" || fail "the doctor warns of Linux $(uname -r)"
else
    refuse mount_with_locks
    expect_text "$STATE/output" "goosefs.fuse.locks=cluster needs Linux 6.9; the node runs $(uname -r)"
    wait_for 120 "the doctor's warning" doctor_warns
    expect_text "$STATE/doctor.txt" "needs Linux 6.9; the node runs $(uname -r)"
fi
expect "an end" goosefs down --volumes
