# All journals are lost while workers hold the only copies of synced files. Nothing is deleted, everything says so, and
# one command restores the files.
# shellcheck shell=bash disable=SC2119
# shellcheck source=test/e2e/lost_journals.sh
. test/e2e/lost_journals.sh

echo older >"$ORIGIN/rewritten"
start
mkdir "$MNT/run.tmp"
write_synced 1 9000000 run.tmp/model.tmp
mv "$MNT/run.tmp/model.tmp" "$MNT/run.tmp/model.pt"
chown 1234:56 "$MNT/run.tmp/model.pt"
chmod 640 "$MNT/run.tmp/model.pt"
touch -d @1700000000 "$MNT/run.tmp/model.pt"
write_synced 2 100 deleted
write_synced 3 100 latest
write_synced 4 100 latest.tmp
write_synced 5 100 rewritten
write_synced 6 70000 unwanted
write_synced 7 70000 rotten
write_synced 8 70000 half-rotten
rm "$MNT/deleted"
mv "$MNT/latest.tmp" "$MNT/latest"
mv "$MNT/run.tmp" "$MNT/run"
wait_for 20 "the last rename in the workers' records" is_labelled /run/model.pt
expect "no orphans while the journal is there" has_orphans 0

goosefs down
lose_journals 0 1 2
flip() { printf rot | dd of="$1" bs=1 seek=20000 conv=notrunc status=none; }
holders() { grep -rlaF -- "$1" "$NODE" | grep /written/; }
for file in $(holders /rotten) $(holders /half-rotten | head -n 1); do
    flip "$file"
done

# The origin is away at first, so nothing is mounted and there is nowhere to restore to.
mv "$ORIGIN" "$ORIGIN.away"
start &
starting=$!
wait_for 60 "the orphans without an origin" has_orphans 6
refuse goosefs fsadmin orphans --restore
expect_text "$STATE/output" "an origin must be reachable to be mounted"
mv "$ORIGIN.away" "$ORIGIN"
expect "the mount once the origin is back" wait "$starting"

expect_text "$STATE/up.txt" "6 orphaned file(s)"
refuse goosefs fsadmin doctor
expect_text "$STATE/output" "6 orphaned file(s)"
page=$(goosefs ps | grep -o 'http://[^ ]*')
curl -fsS "${page}api/v1/master/info" "${page}metrics" >"$STATE/page.txt"
expect_text "$STATE/page.txt" "6 orphaned file(s)"
expect_text "$STATE/page.txt" "goosefs_master_orphaned_files 6"
refuse goosefs down --volumes
expect_text "$STATE/output" "are orphaned"
worker=$(goosefs ps | grep -o -m 1 'mnt-worker-[^ ]*')
refuse goosefs fsadmin decommissionWorker --addresses "$worker"
expect_text "$STATE/output" "It holds 6 orphaned files"
expect "the worker back" goosefs fsadmin enableWorker --addresses "$worker"

goosefs fsadmin orphans >"$STATE/list.txt"
expect "one row for both copies" grep -Eq '^[0-9a-f]{16} +9000000 +2 closed +/run/model.pt$' "$STATE/list.txt"
refuse goosefs fsadmin orphans --discard
refuse goosefs fsadmin orphans --discard 0123456789abcdef
expect "one orphan given up" goosefs fsadmin orphans --discard "$(awk '$NF == "/unwanted" { print $1 }' "$STATE/list.txt")"

restore() { goosefs fsadmin orphans --restore "$(awk -v path="$1" '$NF == path { print $1 }' "$STATE/list.txt")"; }
expect "a file whose path has an older version" restore /rewritten >"$STATE/restored.txt"
expect "a last line on the remaining step" grep -q '^1 file(s) came back as PATH.orphan-ID.*rename' <(tail -n 1 "$STATE/restored.txt")
expect "a file whose path is free" restore /latest >"$STATE/restored.txt"
expect "no further step for that one" test "$(cut -d ' ' -f 2- "$STATE/restored.txt")" = "restored to /latest"

# Killed at ever later moments, until one run ends by itself.
ms=10
until timeout --foreground -s KILL "$((ms / 1000)).$(printf %03d $((ms % 1000)))" goosefs fsadmin orphans --restore; do
    ms=$((ms * 3 / 2))
    [ $ms -lt 60000 ] || fail "the restore does not end"
done
expect "no orphans any more" has_orphans 0
expect "a repeat without effect" goosefs fsadmin orphans --restore
finds_only_damage() {
    ! goosefs fsadmin doctor >"$STATE/doctor.txt" && grep "has found damaged bytes" "$STATE/doctor.txt" &&
        ! grep -v "has found damaged bytes" "$STATE/doctor.txt"
}
wait_for 60 "the rotten copies as the doctor's only findings" finds_only_damage
expect "mode, owner and date" test "$(stat -c '%a %u:%g %Y' "$MNT/run/model.pt")" = "640 1234:56 1700000000"

expect "all of it at the origin" goosefs fs persist /
expect "an end" goosefs down --volumes
has_content 1 "$ORIGIN/run/model.pt"
has_content 4 "$ORIGIN/latest"
has_content 5 "$ORIGIN"/rewritten.orphan-*
has_content 8 "$ORIGIN/half-rotten"
expect "the other file untouched" grep -qx older "$ORIGIN/rewritten"
expect "a damaged file under another name" test "$(stat -c %s "$ORIGIN"/rotten.damaged-*)" = 70000
expect "nothing else" test "$(find "$ORIGIN" -type f | wc -l)" = 6
