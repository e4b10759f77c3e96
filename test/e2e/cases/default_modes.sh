# The modes and the owner of a bucket's files follow the mount's properties, also when a dataset starts again with other ones.
# shellcheck shell=bash

. test/e2e/mock_bucket.sh

as_user() { setpriv --reuid 1000 --regid 1000 --clear-groups "$@"; }
append() { as_user tee -a "$MNT/$1" <<<more >/dev/null; }
restart() { # restart [OPTION...]
    expect "a stop" goosefs down
    rmdir "$MNT"
    start_on_mock "$@"
}

mock '{"objects": {"results/deep/old.txt": {"body": "old"}, "tools/say": {"body": "#!/bin/sh\necho hello\n"}}}'
start_on_mock --allow-other --option goosefs.underfs.default.uid=0
expect "root's modes" test "$(stat -c %a "$MNT"/{.,results/deep,results/deep/old.txt} | xargs)" = "755 755 644"
refuse append results/deep/old.txt
refuse as_user cp /dev/null "$MNT/new.txt"

restart --allow-other
for name in new.txt results/deep/new.txt results/deep/old.txt; do
    expect "any user to write $name" append "$name"
done

restart --option goosefs.underfs.default.mode=0750 --option goosefs.underfs.default.uid=1000 --option goosefs.underfs.default.gid=50
expect "the mode and the owner" test "$(stat -c '%a %u:%g' "$MNT"/{.,tools,tools/say} | sort -u)" = "750 1000:50"
expect "a program from the bucket" test "$(as_user "$MNT/tools/say")" = hello
expect "an end" goosefs down --volumes

# A read-only dataset has the stored owners, too, unless it has an owner of its own.
mock '{"objects": {"private": {"body": "p", "headers": {"x-amz-meta-mode": "33152", "x-amz-meta-uid": "1000", "x-amz-meta-gid": "50"}}}}'
start_read_only() {
    expect "a read-only data set" up_on_mock --option goosefs.underfs.s3.read.attributes=always "$@"
}
start_read_only --allow-other
expect "the stored owner" test "$(stat -c '%a %u:%g' "$MNT/private")" = "600 1000:50"
expect "a read by the owner" as_user cat "$MNT/private"
expect "an end" goosefs down --volumes
start_read_only --property goosefs.fuse.uid=7 --property goosefs.fuse.gid=8
expect "the dataset's owner" test "$(stat -c '%a %u:%g' "$MNT/private")" = "600 7:8"
expect "an end" goosefs down --volumes
