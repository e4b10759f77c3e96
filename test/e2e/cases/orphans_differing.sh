# A worker drops out of a file that is written in place, and then the journals are lost. Nothing says which copy is the newer one.
# shellcheck shell=bash disable=SC2119
# shellcheck source=test/e2e/lost_journals.sh
. test/e2e/lost_journals.sh

# Writes and syncs what each line says, and closes nothing: a close would end the file's writer. A directory stands for a
# file of O_TMPFILE in it. While it waits, it repeats each file's last write, because a writer ends after 5 s without one.
WRITER='
import functools, os, select, sys
descriptor = functools.cache(lambda path: os.open(path, (os.O_TMPFILE if os.path.isdir(path) else os.O_CREAT) | os.O_WRONLY))
last = {}
while True:
    while not select.select([sys.stdin], [], [], 1)[0]:
        for fd, write in last.items():
            os.pwrite(fd, *write)
    path, offset, text = input().split()
    last[descriptor(path)] = text.encode(), int(offset)
    os.pwrite(descriptor(path), text.encode(), int(offset))
    os.fsync(descriptor(path))
    print("synced", flush=True)'

write_at() { # write_at NAME OFFSET TEXT
    echo "$MNT/$1 $2 $3" >&"${COPROC[1]}"
    expect "a synced write to $1" read -r -t 120 -u "${COPROC[0]}"
}

lists_both_copies() { goosefs fsadmin orphans | grep -E " 3 +2 .*$1"; }

for dropped in 1 2; do
    edited=edited-$dropped
    appended=appended-$dropped
    start
    mapfile -t pids < <(goosefs ps | awk '$3 ~ /^[0-9]+$/ { print $3 }')
    worker=$(goosefs ps | awk '/-worker-/ { print $3 }' | sed -n "${dropped}p")
    supervisor=$(process_pid supervisor)
    coproc python3 -c "$WRITER"
    write_at . 0 unnamed
    write_at "$edited" 0 old
    write_at "$appended" 0 begin
    wait_for 20 "the name in the workers' records" is_labelled "/$edited"
    wait_for 20 "the name in the workers' records" is_labelled "/$appended"

    kill -KILL "$supervisor" "$worker" # the supervisor would start it again
    write_at "$edited" 0 new
    write_at "$appended" 5 -end
    kill -KILL "${pids[@]}" 2>/dev/null || true
    kill -KILL "$COPROC_PID"
    wait || true
    umount -l "$MNT"
    lose_journals 0 1 2

    start
    expect "all files" has_orphans 3
    wait_for 60 "both copies" lists_both_copies "/$edited"
    expect "a restore" goosefs fsadmin orphans --restore >"$STATE/restored.txt"
    expect_text "$STATE/restored.txt" "has a different copy, which may be the newer one: /$edited.copy-"
    expect "a last line on the remaining step" grep -q '^1 file(s) came back as .*PATH.copy-.*rename' <(tail -n 1 "$STATE/restored.txt")
    expect "both versions" test "$(sort "$MNT/$edited"* | xargs)" = "new old"
    expect "one file where a copy only lacks the end" test "$(cat "$MNT/$appended"*)" = begin-end
    expect "the file without a name" test "$(cat "$MNT"/lost+found/*.orphan-*)" = unnamed
    expect "an end" goosefs down --volumes --discard-unsaved
done
