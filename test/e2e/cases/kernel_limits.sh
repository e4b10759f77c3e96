# The doctor names a kernel before 6.9, and no later one. Locks hold between nodes on both.
# shellcheck shell=bash

. script/lib/writable.sh

mkdir -p "$ORIGIN"
start_writable "file://$ORIGIN"

doctor_warns() {
    goosefs fsadmin doctor >"$STATE/doctor.txt" && grep -q "can fail writes in flight" "$STATE/doctor.txt"
}

knows_clients() {
    local address
    address=$(awk '$2 == "up-master-0" { print $1 }' "$STATE/node/up/hosts")
    [[ $(curl -sf "http://$address:26001/api/v1/overview") == *"$STATE/first"* ]]
}

touch "$STATE/up/lock"
expect "a lock that another node sees" flock "$STATE/up/lock" \
    sh -c "flock --nonblock --conflict-exit-code 75 '$STATE/second/lock' true; [ \$? = 75 ]"

if printf '6.9\n%s\n' "$(uname -r)" | sort --check=quiet --version-sort; then
    wait_for 60 "the leader to hear from the clients" knows_clients
    expect "a content doctor" goosefs fsadmin doctor >"$STATE/doctor.txt"
    ! grep "in flight" "$STATE/doctor.txt" || fail "the doctor warns of Linux $(uname -r)"
else
    wait_for 120 "the doctor's warning" doctor_warns
    expect_text "$STATE/doctor.txt" "needs Linux 6.9; the node runs $(uname -r)"
fi
expect "an end" goosefs down --volumes
