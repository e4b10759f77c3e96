# The masters go on with a journal that is older than written files: after `quorum found`, and after all their disks were
# rolled back, which keeps their group.
# shellcheck shell=bash disable=SC2119
# shellcheck source=test/e2e/lost_journals.sh
. test/e2e/lost_journals.sh

MASTERS=$NODE/pods/default
roll_back() { # roll_back MASTER...
    local master
    lose_journals 0 1 2
    for master in "$@"; do
        cp -a --sparse=always "$STATE/old/mnt-master-$master/journal" "$MASTERS/mnt-master-$master/"
    done
}
keep_journals() {
    rm -rf "$STATE/old"
    mkdir "$STATE/old"
    (cd "$MASTERS" && cp -a --sparse=always --parents mnt-master-*/journal "$STATE/old")
}

start
write_synced 1 5000 known
write_synced 2 5000 staged
goosefs down
keep_journals
start
mv "$MNT/staged" "$MNT/published"
write_synced 3 5000 unknown
wait_for 20 "the rename in the workers' records" is_labelled /published
goosefs down

roll_back 0 1 2
start
expect "the file and the rename that the journal lacks" has_orphans 2
has_content 1 "$MNT/known"
expect "both restored" goosefs fsadmin orphans --restore
has_content 2 "$MNT/published"
has_content 2 "$MNT/staged"
has_content 3 "$MNT/unknown"

goosefs down
keep_journals
start
write_synced 4 5000 newest
goosefs down

roll_back 1
start &
starting=$!
address() { sed -n 's/^goosefs.master.embedded.journal.addresses=[^,]*,\([^,]*\).*/\1/p' "$GOOSEFS_CONF_DIR"/*.properties; }
found() { goosefs fsadmin journal quorum found -address "$(address)" >"$STATE/found.txt" 2>&1; }
wait_for 30 "a new group" found
wait "$starting"
expect "the file that the journal lacks" has_orphans 1
expect "it is restored" goosefs fsadmin orphans --restore
has_content 1 "$MNT/known"
has_content 4 "$MNT/newest"
