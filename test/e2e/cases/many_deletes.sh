# Deletes and renames reach a bucket with few requests, `fs persist` waits for them, and another writer's object stays.
# shellcheck shell=bash
# shellcheck source=test/e2e/mock_bucket.sh
. test/e2e/mock_bucket.sh

objects=$(printf '"d/%s": {"body": "x"}, ' $(seq 200) theirs)$(printf '"r/%s": {"body": "x"}, ' $(seq 20))
mock "{\"objects\": {$objects \"denied/a\": {}}}"
# The masters are not to notice the changes at the origin by themselves.
start_on_mock --property goosefs.user.file.metadata.sync.interval=-1 --property goosefs.user.file.persistence.initial.wait.time=1h
expect "the listings" goosefs fs loadMetadata -R /

mock '{"objects": {"d/theirs": {"body": "changed"}}}'
expect "a removal" rm -r "$MNT/d"
expect "the deletes" goosefs fs persist --timeout 2m /
expect "only the other writer's object of the directory" has_objects "d/theirs denied/a $(printf 'r/%s\n' $(seq 20) | LC_ALL=C sort | xargs)"
expect "fewer requests than half the objects" test "$(requests)" -lt 100

mock '{}'
for i in $(seq 20); do
    mv "$MNT/r/$i" "$MNT/r/new$i"
done
expect "the renames" goosefs fs persist --timeout 2m /r
expect "no old name" has_objects "d/theirs denied/a $(printf 'r/new%s\n' $(seq 20) | LC_ALL=C sort | xargs)"
expect "one copy for each" test "$(requests CopyObject)" = 20
expect "three HEADs for each, and a few for the marker of their directory" test "$(requests HeadObject)" -le 66

mock '{"set": {"deny": ["DeleteObject"]}}'
expect "a removal that the store refuses" rm "$MNT/denied/a"
expect "no wait for another directory" goosefs fs persist --timeout 2m /r
refused() { # refused PATH PATTERN
    ! goosefs fs persist --timeout 1s "$1" 2>"$STATE/refused.txt" &&
        grep -q "$2.*access denied" "$STATE/refused.txt"
}
wait_for 60 "persist to name the refused delete" refused /denied "/denied/a is to be deleted still: "
expect "a removal that has to wait for the refused one" rmdir "$MNT/denied"
wait_for 60 "persist to name the cause of that wait" refused / "/denied is to be deleted still: it waits for a change of "
mock '{"set": {"deny": []}}'
expect "the delete in the end" goosefs fs persist --timeout 2m /
expect "an end" goosefs down --volumes
