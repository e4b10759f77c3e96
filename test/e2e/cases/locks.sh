# Locks that hold on two mounts, as two machines have them: nobody gets in between, and who gets a lock sees what the
# last holder wrote. They outlive the client and the leader.
# shellcheck shell=bash

. script/lib/writable.sh

mkdir -p "$ORIGIN"
start_writable "file://$ORIGIN"

# ---- the same steps on a native file system, where the kernel keeps the locks, and where the masters do -------

mkdir "$STATE/native"
same_locks() {
    timeout 300 python3 test/e2e/lock_steps.py "$RANDOM" "$@"
}
expect "locks as on a native file system" same_locks 40 "$STATE/native" "$STATE/up" "$STATE/first"
expect "the same while clients are killed" same_locks 20 "$STATE/native" "$STATE/first" -- \
    pkill -KILL -f "^([^ ]*/)?goosefs-fuse --properties $STATE/mount.properties $STATE/first\$"

# ---- one number, which eight processes count up ----------------------------------------------------

for kind in flock posix; do
    each=$([ $kind = flock ] && echo 125 || echo 25)
    printf %020d 0 >"$STATE/first/$kind"
    counters=()
    for name in first second first second first second first second; do
        python3 test/e2e/locks.py $kind "$each" "$STATE/$name/$kind" &
        counters+=($!)
    done
    for pid in "${counters[@]}"; do
        expect "a process that counts ($kind)" wait "$pid"
    done
    expect "no number was lost ($kind)" test "$(cat "$STATE/second/$kind")" = "$(printf %020d $((8 * each)))"
done

expect "appends by two machines" timeout 300 python3 test/e2e/appends.py 20 "$STATE/first" "$STATE/second"

# ---- two files that are kept open, to which both append --------------------------------------------------

touch "$STATE/first/log"
exec 8>>"$STATE/first/log" 9>>"$STATE/second/log"
for _ in 1 2 3 4 5; do
    flock 8 && echo first >&8 && flock -u 8
    flock 9 && echo second >&9 && flock -u 9
done
exec 8>&- 9>&-
expect "all lines" test "$(sort "$STATE/first/log" | uniq -c | tr -s ' \n' ' ')" = " 5 first 5 second "

# ---- the page cache of a reader that stays open ------------------------------------------------------

expect "pages that last until the file changes" timeout 300 python3 - "$STATE/first" "$STATE/second" <<'PYTHON'
import fcntl, os, pathlib, re, sys

def served():
    text = pathlib.Path(sys.argv[1], ".goosefs.stat").read_text()
    return int(re.search(r"^goosefs_fuse_read_bytes_total (\d+)", text, re.M)[1])

def locked_read():
    fcntl.flock(reader, fcntl.LOCK_SH)
    found = os.pread(reader, 2 * size, 0)
    fcntl.flock(reader, fcntl.LOCK_UN)
    return found

size = 100_000
pathlib.Path(sys.argv[1], "table").write_bytes(bytes(size))
reader = os.open(f"{sys.argv[1]}/table", os.O_RDONLY)
for mount in sys.argv[1:] * 2:
    with open(f"{mount}/table", "r+b", 0) as writer:
        for content in (os.urandom(size), os.urandom(size)):
            fcntl.flock(writer, fcntl.LOCK_EX)
            os.pwrite(writer.fileno(), content, 0)
            fcntl.flock(writer, fcntl.LOCK_UN)
            before = served()
            for _ in range(10):
                assert locked_read() == content, mount
            assert served() - before < 5 * size, served() - before
PYTHON

# ---- a lock outlives its client and the leader -------------------------------------------------------

is_free() {
    flock -n "$STATE/$1/held" true
}
is_taken() {
    ! is_free "$1"
}
touch "$STATE/first/held"
expect "a lock that is free" is_free second
exec 7<"$STATE/first/held"
# close(2) does not wait for the RELEASE that ends a lock.
wait_for 20 "the lock" flock -n 7
expect "a lock that the other mount sees" is_taken second
pkill -KILL -f "^([^ ]*/)?goosefs-fuse --properties $STATE/mount.properties $STATE/first\$"
expect "the same after the death of its client" is_taken second
expect "the same on its own mount" is_taken first
kill_some leader
expect "the same after the death of the leader" is_taken second

# Who waits gets it, and can be killed before.
flock "$STATE/second/held" sleep 100 7<&- &
killed=$!
flock "$STATE/second/held" touch "$STATE/got" 7<&- &
waiter=$!
sleep 1
expect "the others still wait" test ! -e "$STATE/got"
kill "$killed"
wait "$killed" 2>/dev/null || true
exec 7<&-
expect "a waiter whose turn comes with the holder's close(2)" wait "$waiter"
expect "what it does then" test -e "$STATE/got"
wait_for 20 "a lock that is free at last" is_free first

# ---- SQLite on both ------------------------------------------------------------------------------------

query() {
    sqlite3 -cmd '.timeout 60000' "$STATE/$1/counts.db" "$2"
}
query first "create table t (n)"
writers=()
for name in first second; do
    for _ in 1 2 3 4 5; do
        query $name "begin immediate; insert into t select count(*) from t; commit" || exit 1
    done &
    writers+=($!)
done
for pid in "${writers[@]}"; do
    expect "transactions of both mounts" wait "$pid"
done
for name in first second; do
    expect "each of them once, in order ($name)" \
        test "$(query $name "select count(*), max(n) from t; pragma integrity_check")" = $'10|9\nok'
done
