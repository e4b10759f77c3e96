# All workers lose power while only the delegation's log has the synced length of a file.
# shellcheck shell=bash
# shellcheck source=test/e2e/delegations.sh
. test/e2e/delegations.sh

expect "all synced bytes for the writer" run_steps synced_growth_of_successor
umount /proc/sys/kernel/random/boot_id
expect "all synced bytes for the first reader" run_steps synced_growth_in_lost_logs
umount /proc/sys/kernel/random/boot_id
expect "equal namespaces" python3 test/e2e/same_replicas.py "$STATE/node/up"
expect "an end" goosefs down --volumes
