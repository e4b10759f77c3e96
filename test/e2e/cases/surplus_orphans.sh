# A worker that is no longer wanted keeps its orphans, also while it can't start and no master knows of them.
# shellcheck shell=bash
# shellcheck source=test/e2e/lost_journals.sh
. test/e2e/lost_journals.sh

start
write_synced 1 70000 file
wait_for 20 "the name in the workers' records" is_labelled /file
goosefs down
lose_journals 0 1 2

# The surplus worker, whose name sorts last, has the only copy and finds its directory in use.
mapfile -t copies < <(grep -rlaF /file "$NODE" | grep /written/ | sort)
rm "${copies[0]}"
exec {lock}<"${copies[1]%/written/*}/LOCK"
flock "$lock"
start --workers 1 {lock}<&-

# The supervisor starts the worker at most once in a round, and no more after it has decided to remove the worker.
failed_starts() { cat "$NODE"/log/mnt-worker-*.log | grep -c "in use by another goosefs-worker" || true; }
is_decided() { [ ! -e "${copies[1]}" ] || [ "$(failed_starts)" -ge "$1" ]; }
expect "masters that know of no orphan" has_orphans 0
wait_for 120 "two more starts" is_decided $(($(failed_starts) + 2))
expect "the orphan still on its worker" test -e "${copies[1]}"

exec {lock}<&-
goosefs down # quicker than the backoff
start --workers 1
wait_for 120 "the worker's report" has_orphans 1
expect "a restored file" goosefs fsadmin orphans --restore
expect "the file at the origin" goosefs fs persist /
has_content 1 "$ORIGIN/file"
wait_for 120 "the worker to leave" test ! -e "${copies[1]%/written/*}"
expect "an end" goosefs down --volumes
