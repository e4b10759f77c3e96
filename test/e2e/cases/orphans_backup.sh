# Masters start from a backup that is older than files which only the workers hold.
# shellcheck shell=bash
# shellcheck source=test/e2e/lost_journals.sh
. test/e2e/lost_journals.sh

start
write_synced 1 5000 uploaded
expect "an upload" goosefs fs persist /uploaded
write_synced 2 5000 before
expect "a backup" goosefs fsadmin backup "$STATE/backup.gz"
write_synced 3 2000000 after.tmp
mv "$MNT/after.tmp" "$MNT/afterwards"
wait_for 20 "the rename in the workers' records" is_labelled /afterwards

goosefs down
lose_journals 0 1 2
start --property "goosefs.master.journal.init.from.backup=$STATE/backup.gz"
goosefs logs >"$STATE/logs.txt" 2>/dev/null
expect_text "$STATE/logs.txt" "backup restored"
expect "two orphans" has_orphans 2

expect "one file elsewhere" goosefs fsadmin orphans --restore --to /found \
    "$(goosefs fsadmin orphans | awk '$NF == "/before" { print $1 }')"
expect "the other one at its path" goosefs fsadmin orphans --restore
has_content 1 "$MNT/uploaded"
has_content 2 "$MNT/found/before"
has_content 3 "$MNT/afterwards"
expect "no orphans any more" has_orphans 0
