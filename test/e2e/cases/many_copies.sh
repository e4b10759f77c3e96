# A directory is renamed in a bucket with few requests. No other writer's object is replaced, and no source goes without a whole copy.
# shellcheck shell=bash
# shellcheck source=test/e2e/mock_bucket.sh
. test/e2e/mock_bucket.sh

etag=$(printf mine | md5sum | cut -d' ' -f1)
result="\"applied\": false, \"status\": 200, \"body\": \"<CopyObjectResult><ETag>&quot;$etag&quot;</ETag></CopyObjectResult>\""
mine=$(printf '"%s": {"body": "mine"}, ' {raced,unmade,short,paged}/{a,b,c,d})
mock "{\"set\": {\"page_keys\": 250}, \"objects\": {$mine $(seq -s, -f '"many/%g": {"body": "m"}' 600)}}"
# The masters are not to notice the changes at the origin by themselves.
start_on_mock --property goosefs.user.file.metadata.sync.interval=-1
expect "the listings" goosefs fs loadMetadata -R /

rename() { # rename DIRECTORY: to DIRECTORY2
    mv "$MNT/$1" "$MNT/${1}2"
    expect "the rename of $1" goosefs fs persist --timeout 2m /
}

mock '{}'
rename many
expect "at most 2.5 requests for each object, not $(requests) for 600" test "$(requests)" -le 1500
expect "each object at its new path" has_objects \
    "$(printf '%s\n' many2/{1..600} {raced,unmade,short,paged}/{a,b,c,d} | LC_ALL=C sort | xargs)"

# Another writer takes a name that the listing has shown as free.
mock '{"faults": [{"operation": "CopyObject", "key": "raced2/b", "objects": {"raced2/b": {"body": "hers"}}}]}'
rename raced
expect "the other writer's object" has_body raced2/b hers
wait_for 20 "ours beside it" sh -c "grep -qsx mine '$MNT'/raced2/b.conflict-*"

# The store reports a copy that it has not made.
mock "{\"faults\": [{\"operation\": \"CopyObject\", \"key\": \"unmade2/b\", $result}]}"
rename unmade
expect "the copy all the same" has_body unmade2/b mine
expect "one copy more" test "$(requests CopyObject)" = 5

# The store makes a short object with the source's ETag.
mock "{\"faults\": [{\"operation\": \"CopyObject\", \"key\": \"short2/b\", $result,
                     \"objects\": {\"short2/b\": {\"body\": \"mi\", \"etag\": \"$etag\"}}}]}"
rename short
expect "a whole copy under its own name" has_body short2/b mine

# While the first page is copied, another writer makes a directory with the name of a later file.
mock '{"set": {"page_keys": 2},
       "faults": [{"operation": "CopyObject", "key": "paged2/a", "objects": {"paged2/d/x": {"body": "hers"}}}]}'
rename paged
expect "no object with the directory's name" has_body paged2/d None
wait_for 20 "our file beside the directory" sh -c "grep -qsx mine '$MNT'/paged2/d.conflict-*"
expect "an end" goosefs down --volumes
