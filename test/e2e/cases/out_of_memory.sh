# A cgroup that has no memory left ends the leading master, then a worker. Both come back, and readers that
# compare every byte see no error.
# shellcheck shell=bash

groups=/sys/fs/cgroup/memory limit=memory.limit_in_bytes
[ -d "$groups" ] || groups=/sys/fs/cgroup limit=memory.max
group=$groups/goosefs-e2e-$$
if ! mkdir "$group" || [ ! -w "$group/$limit" ]; then
    rmdir "$group" || true
    echo "skipped: needs cgroups that bound memory"
    exit 77
fi
rmdir "$group"

# starve PROCESS: what it has allocated stays with its old group, and the new one has no room for a single page.
# A process that only repeats itself needs none, so the cache is freed and loaded meanwhile.
starve() {
    local pid
    pid=$(process_pid "$1")
    mkdir "$group"
    echo 0 >"$group/$limit"
    echo "$pid" >"$group/cgroup.procs"
    wait_for 120 "$1 to be killed and run again" restarted_after_work "$1" "$pid"
    rmdir "$group"
}

restarted_after_work() {
    goosefs fs free /hbase
    goosefs fs load /hbase
    restarted "$@"
}

mounted_mirror 8

(cd "$ORIGIN/hbase" && find . -type f -size -6M -print0 | xargs -0 sha256sum) >"$STATE/sums"
read_until_stopped reader direct_round "$STATE/sums" 256K 2>"$STATE/reader.log" &
reader=$!
wait_for 120 "the reader's first round" more_rounds_than 0 reader
for process in "$(goosefs fs leader)" "$(process_named hbase-worker-)"; do
    before=$(reader_rounds reader)
    starve "$process"
    wait_for 120 "two more rounds of the reader" more_rounds_than $((before + 1)) reader
done
stop_readers "reader:$reader"
