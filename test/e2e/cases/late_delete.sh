# A delete or rename that got no answer may still arrive, so its name is not written again at once. Other names are.
# shellcheck shell=bash
# shellcheck source=test/e2e/mock_bucket.sh
. test/e2e/mock_bucket.sh

mock '{"objects": {"cut": {"body": "c"}, "gateway": {"body": "g"}, "answered": {"body": "a"}, "renamed": {"body": "r"},
                   "probed/.goosefs-new-0123456789abcdef0123456789abcdef": {"body": "probe"}}}'
start_on_mock --property goosefs.user.file.metadata.sync.interval=-1
expect "the listing" goosefs fs loadMetadata /

rmdir "$MNT/probed"
wait_for 40 "no leftover of a probe in a removed directory" has_objects "answered cut gateway renamed"

declare -A BEGAN # seconds, by key: before its request was sent

# remove KEY FAULT
remove() {
    BEGAN[$1]=$SECONDS
    mock "{\"faults\": [{\"operation\": \"DeleteObject\", \"key\": \"$1\", \"applied\": false, $2}]}"
    rm "$MNT/$1"
    wait_for 40 "the repeated delete of $1" has_body "$1" None
}
remove answered '"status": 503'
remove cut '"cut": "before"'
remove gateway '"status": 504'

mock '{"faults": [{"operation": "CopyObject", "key": "target", "applied": false, "cut": "before"}]}'
BEGAN[renamed]=$SECONDS
mv "$MNT/renamed" "$MNT/target"
wait_for 40 "the repeated rename" has_objects target

printf new | tee "$MNT"/{cut,gateway,answered,renamed} >/dev/null
wait_for 20 "the name whose delete was refused" has_body answered new

have_all_arrived() {
    local key missing=0
    for key in cut gateway renamed; do
        if has_body "$key" new; then
            echo "$key $((SECONDS - BEGAN[$key]))" >>"$STATE/arrivals"
        else
            missing=1
        fi
    done
    return $missing
}
wait_for 120 "the uploads in the end" have_all_arrived
expect "no upload that a late request could hit" test -z "$(awk '$2 < 30' "$STATE/arrivals")"
expect "the end of write-back" goosefs fs persist --timeout 2m /
expect "all objects" has_objects "answered cut gateway renamed target"
expect "an end" goosefs down --volumes
