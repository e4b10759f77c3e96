# Attributes of an open file that only its client has survive that client, and the loss of its delegation.
# shellcheck shell=bash
# shellcheck source=test/e2e/delegations.sh
. test/e2e/delegations.sh

expect "all that was acknowledged" run_steps deferred_killed_client deferred_frozen_client deferred_until_close never_deferred \
    deferred_only_if_created
expect_all_records_applied
expect "an end" goosefs down --volumes
