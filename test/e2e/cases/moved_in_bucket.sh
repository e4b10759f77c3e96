# A directory moves in a bucket object by object. Nothing without a copy is deleted, and no object holds up the others.
# shellcheck shell=bash
# shellcheck source=test/e2e/mock_bucket.sh
. test/e2e/mock_bucket.sh

mock '{"objects": {"logs/a": {"body": "a"}, "logs/cold": {"body": "c", "headers": {"x-amz-storage-class": "GLACIER"}},
                   "logs/secret": {"body": "s"}, "in/a": {"body": "a"}, "run/a": {"body": "a"}, "run/z": {"body": "z"}}}'
# The masters are not to notice the changes at the origin by themselves.
start_on_mock --property goosefs.user.file.metadata.sync.interval=-1

# One object is archived, and one is refused for good.
mock '{"faults": [{"operation": "CopyObject", "key": "old/secret", "times": -1, "applied": false, "status": 403,
                   "body": "<Error><Code>AccessDenied</Code><Message>no access to the KMS key</Message></Error>"}]}'
mv "$MNT/logs" "$MNT/old"
echo new >"$MNT/old/new"
wait_for 40 "the rest of the directory" has_objects "in/a logs/cold logs/secret old/a old/new run/a run/z"
wait_for 20 "what stayed, at its old path" test -f "$MNT/logs/cold"

# Another program moves an object that this data set has written into a directory that is being copied.
mock '{"faults": [{"operation": "CopyObject", "objects": {"in/late": {"copy_of": "old/new"}, "old/new": null}}]}'
mv "$MNT/in" "$MNT/out"
wait_for 20 "the other program's object" has_objects "in/late logs/cold logs/secret old/a out/a run/a run/z"

# A copy is given up halfway, and another leader has to delete it, but not what others have put beside it.
mock '{"faults": [{"operation": "CopyObject", "key": "first/z", "times": -1, "applied": false, "status": 400,
                   "body": "<Error><Code>Nonsense</Code></Error>"},
                  {"operation": "DeleteObject", "times": -1, "applied": false, "status": 403}]}'
mv "$MNT/run" "$MNT/first"
wait_for 20 "half a copy" has_objects "first/a in/late logs/cold logs/secret old/a out/a run/a run/z"
mv "$MNT/first" "$MNT/second"
mock '{"objects": {"first/other": {"body": "o"}}}'
kill -KILL "$(process_pid "$(goosefs fs leader)")"
mock '{"faults": []}'
wait_for 40 "the end of both moves" has_objects "first/other in/late logs/cold logs/secret old/a out/a second/a second/z"

# Two directories whose moves begin together: the one that is cleared later still knows which objects have copies.
mock '{"faults": [{"operation": "DeleteObject", "key": "second/a", "times": 2, "applied": false, "status": 403}]}'
mv "$MNT/out" "$MNT/third" & mv "$MNT/second" "$MNT/fourth"
wait $!
wait_for 40 "both moves" has_objects "first/other fourth/a fourth/z in/late logs/cold logs/secret old/a third/a"

# A file is removed between two attempts to copy its directory: the first attempt's copy must not stay.
mock '{"faults": [{"operation": "CopyObject", "key": "fifth/z", "times": -1, "applied": false, "status": 400,
                   "body": "<Error><Code>Nonsense</Code></Error>"}]}'
mv "$MNT/fourth" "$MNT/fifth"
others="first/other in/late logs/cold logs/secret old/a third/a"
wait_for 20 "half a copy" has_objects "fifth/a ${others/ / fourth/a fourth/z }"
rm "$MNT/fifth/a"
expect "the delete to wait for the rename" delete_waits fourth/a
mock '{"faults": []}'
wait_for 40 "the directory without the removed file" has_objects "fifth/z $others"

# The same, when the half copy has meanwhile moved with the directory above it.
echo a >"$MNT/fifth/a"
mkdir "$MNT/vault"
wait_for 20 "the file" has_objects "fifth/a fifth/z $others"
mock '{"faults": [{"operation": "CopyObject", "key": "vault/sixth/z", "times": -1, "applied": false, "status": 400,
                   "body": "<Error><Code>Nonsense</Code></Error>"},
                  {"operation": "CopyObject", "key": "ward/sixth/z", "times": -1, "applied": false, "status": 400,
                   "body": "<Error><Code>Nonsense</Code></Error>"}]}'
mv "$MNT/fifth" "$MNT/vault/sixth"
wait_for 20 "half a copy" has_objects "fifth/a fifth/z $others vault/sixth/a"
mv "$MNT/vault" "$MNT/ward"
wait_for 20 "the half copy at the new place" has_objects "fifth/a fifth/z $others ward/sixth/a"
rm "$MNT/ward/sixth/a"
expect "the delete to wait for the rename" delete_waits fifth/a
mock '{"faults": []}'
wait_for 60 "the directory without the removed file" has_objects "$others ward/sixth/z"

# Another program has copied a file to the name that it gets.
mock '{"objects": {"ward/sixth/y": {"copy_of": "ward/sixth/z"}}}'
mv "$MNT/ward/sixth/z" "$MNT/ward/sixth/y"
wait_for 40 "the rename" has_objects "$others ward/sixth/y"

# A directory gets its old name back during its copy, which then succeeds.
mock '{"faults": [{"operation": "CopyObject", "key": "brief/y", "blanks": 12, "pause": 1}]}'
mv "$MNT/ward/sixth" "$MNT/brief"
wait_for 20 "the copy" has_objects "brief/y $others ward/sixth/y"
mv "$MNT/brief" "$MNT/ward/sixth"
wait_for 40 "no copy" has_objects "$others ward/sixth/y"

# The only object of a directory without a marker is removed after a copy that was not confirmed.
mock '{"objects": {"bare/a": {"body": "a"}},
       "faults": [{"operation": "CopyObject", "key": "emptied/a", "times": -1, "status": 400, "body": "<Error><Code>Nonsense</Code></Error>"}]}'
expect "the new directory" goosefs fs loadMetadata -R -F /
mv "$MNT/bare" "$MNT/emptied"
wait_for 20 "the copy" has_body emptied/a a
rm "$MNT/emptied/a"
mock '{"faults": []}'
wait_for 60 "no copy of the removed file" has_objects "$others ward/sixth/y"

# Another tool finishes a rename whose first attempt has failed. Its objects are no leftovers of that attempt.
mock '{"objects": {"zone/a": {"body": "a"}},
       "faults": [{"operation": "CopyObject", "key": "zero/a", "times": -1, "applied": false, "status": 400, "body": "<Error><Code>Nonsense</Code></Error>"}]}'
expect "another new directory" goosefs fs loadMetadata -R -F /
mv "$MNT/zone" "$MNT/zero"
wait_for 20 "a failed attempt" has_failed zero
mock '{"objects": {"zone/a": null, "zero/a": {"body": "a"}}, "faults": []}'
expect "the end of the rename" goosefs fs persist --timeout 2m /
expect "the only copy" has_body zero/a a

# Another writer takes a name that a failed attempt has logged, with an object of the same size.
mock '{"objects": {"shards/a": {"body": "mine"}},
       "faults": [{"operation": "CopyObject", "key": "model/a", "times": -1, "applied": false, "status": 400, "body": "<Error><Code>Nonsense</Code></Error>"}]}'
expect "a third new directory" goosefs fs loadMetadata -R -F /
mv "$MNT/shards" "$MNT/model"
wait_for 20 "a failed attempt" has_failed model
mock '{"objects": {"model/a": {"body": "hers"}}, "faults": []}'
expect "the end of that rename" goosefs fs persist --timeout 2m /
expect "the other writer's object" has_body model/a hers
wait_for 20 "ours beside it" sh -c "grep -qsx mine '$MNT'/model/a.conflict-*"
