# A client, its keeper and a whole node die while the client holds changes that no master has.
# shellcheck shell=bash
# shellcheck source=test/e2e/delegations.sh
. test/e2e/delegations.sh

expect "all that was acknowledged" run_steps synced_directory killed_client frozen_client killed_keeper \
    refused_rename removed_listed_tree removed_tree synced_growth synced_growth_after_rename killed_node
expect "a leader that has read a log" grep -q "applied the log of a delegation" "$STATE"/node/up/log/up-master-*.log
expect_all_records_applied
expect "equal namespaces" python3 test/e2e/same_replicas.py "$STATE/node/up"
expect "an end" goosefs down --volumes
