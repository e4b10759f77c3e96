# No bad answer of a store makes a directory rename or a replace lose bytes.
# shellcheck shell=bash
# shellcheck source=test/e2e/mock_bucket.sh
. test/e2e/mock_bucket.sh

# The masters are not to notice the changes at the origin by themselves.
start_on_mock --property goosefs.user.file.metadata.sync.interval=-1 --property goosefs.user.file.persistence.initial.wait.time=0
expect "every byte after every answer" python3 -B test/e2e/bad_answers.py "$MOCK" "$MNT"
