# Writers on two mounts of a bucket while each process is killed, all masters at once now and then, and the bucket is
# away for a while. Nothing that was written is lost, torn or doubled, no call fails, and in the end the bucket has the
# same objects. For GFS_WRITES_SECONDS, the same again with GFS_WRITES_SEED. GFS_WRITES_KILL: what is killed,
# GFS_WRITES_PAUSE: each so many seconds, GFS_WRITES_WORKERS: how many there are, GFS_WRITES_LOG: what the mounts log.
# shellcheck shell=bash

. script/lib/writable.sh

workers=(--workers "${GFS_WRITES_WORKERS:-1}")
seed=${GFS_WRITES_SEED:-$RANDOM$RANDOM}
read -ra kinds <<<"${GFS_WRITES_KILL:-fuse fuse keeper master worker masters origin}"
RANDOM=$seed
BUCKET="$ORIGIN/bucket"
mkdir -p "$STATE/native" "$BUCKET"

# A mount ends if its client and its keeper are gone together (docs/semantics.md), and a restart may take longer than a pause.
are_held() { client_of first && client_of second; }

program=$(store_program)
start_store "$program" "$ORIGIN"
start_writable "${workers[@]}" --option "fs.s3a.endpoint=$STORE_URL" --option "fs.s3a.access.key=$STORE_KEY" \
    --option "fs.s3a.secret.key=$STORE_SECRET" s3://bucket

"$BIN/../test/writers" --seconds "${GFS_WRITES_SECONDS:-60}" --seed "$seed" "$STATE/first" "$STATE/second" \
    "$STATE/native" >"$STATE/writers.txt" 2>&1 &
writers=$!
away=0
# No kill comes after the writers' time. A process that is killed again and again waits longer each time before it is
# restarted, and calls that wait for it would never end.
until=$((SECONDS + ${GFS_WRITES_SECONDS:-60}))
while [ $SECONDS -lt $until ] && kill -0 "$writers" 2>/dev/null; do
    sleep "${GFS_WRITES_PAUSE:-1}.$((RANDOM % 10))"
    kind=${kinds[RANDOM % ${#kinds[@]}]}
    [[ $kind != @(fuse|keeper) ]] || wait_for 60 "keeper and clients" are_held
    if [ "$kind" != origin ]; then
        kill_some "$kind"
    else
        stop_store
        sleep "$((RANDOM % 4))"
        start_store "$program" "$ORIGIN" "${STORE_URL##*:}"
        away=$((away + 1))
    fi
done
status=0
wait "$writers" || status=$?
wait_for 60 "keeper and clients" are_held
grep -m 5 -A 20 ^WRONG "$STATE/writers.txt" || true
tail -1 "$STATE/writers.txt"
echo "killed $(wc -l <"$STATE/kills.txt"), origin away $away times; again: GFS_WRITES_SEED=$seed"
expect "no call that failed, and nothing that was lost" test $status = 0

same_as_native() { diff -r --exclude=.sgwtmp "$1" "$STATE/native" >"$STATE/differences" 2>&1; }
stop_more() { [ ! -s "$STATE/differences" ] || head "$STATE/differences" >&2; }
expect "the first mount has what was written" same_as_native "$STATE/first"
expect "the second mount has it, too" same_as_native "$STATE/second"
wait_for 120 "the bucket to have it, object by object" same_as_native "$BUCKET"
expect "equal namespaces" python3 test/e2e/same_replicas.py "$STATE/node/up"
