# Processes of the previous release and today's refuse each other, say why, and wait.
# shellcheck shell=bash

OLD=$(release_programs "$PREVIOUS_RELEASE")
IMPATIENT=-Dgoosefs.user.rpc.retry.max.duration=3s
OLD_SERVER="the server has level 1 (goosefs 0.3.0 or older), the caller has level 2. Upgrade the server"
OLD_CALLER="the server has level 2, the caller has level 1 (goosefs 0.3.0 or older). Upgrade the caller"

logs() {
    wait_for 60 "$1 to log '$2'" grep -F "$2" "$STATE/log/$1.log"
}

mkdir "$STATE/local"
install_programs "$OLD"
start_masters
start worker-1 worker 1
wait_for_worker 1

say "today's callers, old masters"
install_programs "$BIN"
expect_refusal "$OLD_SERVER" goosefs "$IMPATIENT" fs ls /
expect_refusal "$OLD_SERVER" goosefs fsadmin doctor
expect "the doctor's advice" grep -qF "Finish the upgrade" "$STATE/refusal"
expect_refusal "$OLD_SERVER" goosefs "$IMPATIENT" fs mount /refused "file://$STATE/local"
expect "no effect of the refused call" test -z "$("$OLD/goosefs" fs ls /)"
start worker-2 worker 2
logs worker-2 "$OLD_SERVER"
start waiting goosefs fs mount /local "file://$STATE/local"

say "one old and one new master of three are no quorum"
stop master-2 master-3
start master-2 master 2
logs master-2 "$OLD_SERVER"
logs master-2 "$OLD_CALLER"
wait_for 60 "the old master to have no leader" eval '! curl -fs http://127.0.0.1:9201/readyz'
expect_refusal "$OLD_SERVER" goosefs "$IMPATIENT" fs ls /
expect_refusal "$OLD_CALLER" "$OLD/goosefs" "$IMPATIENT" -Dgoosefs.master.rpc.addresses=127.0.0.2:9200 fs ls /
for n in 1 2; do
    expect "no leader for master $n" test "$(curl -s "http://127.0.0.$n:9201/readyz")" = "no leader"
done

say "old callers, today's masters"
start master-3 master 3
expect "the call that has waited to succeed" wait "${PIDS[waiting]}"
unset 'PIDS[waiting]'
replace_master 1
expect "its effect" goosefs fs test -d /local
expect_refusal "no master answered in time" "$OLD/goosefs" "$IMPATIENT" fs ls /
expect "the reason" grep -qF "$OLD_CALLER" "$STATE/refusal"
expect_refusal "$OLD_CALLER" "$OLD/goosefs" fsadmin doctor
logs worker-1 "$OLD_CALLER"
stop_cluster
