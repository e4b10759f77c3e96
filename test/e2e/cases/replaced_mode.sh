# A file that is edited and renamed over another one takes neither its mode nor its owner. An edit in place keeps both.
# shellcheck shell=bash
# shellcheck source=test/e2e/mock_bucket.sh
. test/e2e/mock_bucket.sh

PRIVATE='"headers": {"x-amz-meta-mode": "33152", "x-amz-meta-uid": "1234", "x-amz-meta-gid": "1234"}'
attributes() { stat -c '%a %u:%g' "$MNT/$1"; }

mock "{\"objects\": {\"plain\": {\"body\": \"p\"}, \"replaced\": {\"body\": \"r\", $PRIVATE}, \"edited\": {\"body\": \"e\", $PRIVATE}}}"
start_on_mock
expect "the stored attributes" test "$(attributes replaced)" = "600 1234:1234"
PLAIN=$(attributes plain)

printf + >>"$MNT/edited"
printf + >>"$MNT/plain"
mv "$MNT/plain" "$MNT/replaced"
expect "the end of write-back" goosefs fs persist --timeout 1m /
expect "the renamed file in the bucket" has_body replaced p+
expect "an end" goosefs down --volumes

mkdir -p "$MNT"
expect "another data set" up_on_mock --writable
expect "the renamed file's own attributes" test "$(attributes replaced)" = "$PLAIN"
expect "the edited file's attributes" test "$(attributes edited)" = "600 1234:1234"
