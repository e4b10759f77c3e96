# A read-only mount whose kernel sends no OPEN: neighbours and models are still fetched ahead, and an open finds what
# another machine has just written, though the kernel believes the name for ten seconds.
# shellcheck shell=bash

. script/lib/writable.sh

mkdir -p "$ORIGIN/small" "$STATE/reader"
for i in $(seq 100 139); do
    noise "$i" 30000 >"$ORIGIN/small/$i"
done
{
    printf GGUF
    noise 3 $((64 << 20))
} >"$ORIGIN/m.gguf"
start_writable "file://$ORIGIN"
{
    grep -v '^goosefs.fuse.writable=' "$STATE/mount.properties"
    echo goosefs.fuse.open.skip=always
} >"$STATE/reader.properties"
chmod 644 "$STATE/reader.properties"
expect "a mount that is only read" keeperctl mount --log "$STATE/reader.log" reader "$STATE/reader" -- \
    "$(command -v goosefs-fuse)" --properties "$STATE/reader.properties" "$STATE/reader"

# figure NAME
figure() {
    awk -v name="$1" '$1 == name { print $2 }' "$STATE/reader/.goosefs.stat"
}

# is_cached FILE: all of it.
is_cached() {
    goosefs fs stat "/$1" | grep -q 'inGooseFSPercentage=100,'
}

for i in 100 101 102 103; do
    expect "a small file" cmp "$STATE/reader/small/$i" "$ORIGIN/small/$i"
done
wait_for 60 "a neighbour that nobody has read" is_cached small/105
expect "the first bytes of a model" cmp -n 4096 "$STATE/reader/m.gguf" "$ORIGIN/m.gguf"
wait_for 60 "all of the model" is_cached m.gguf
expect "one OPEN in all" test "$(figure 'goosefs_fuse_op_seconds_count{op="open"}')" = 1
goosefs fuse stat "$STATE/reader" >"$STATE/stat.txt"
expect_text "$STATE/stat.txt" "Opens skipped      since"
expect_text "$STATE/reader.log" "the kernel opens files without this client"

cat >"$STATE/change.py" <<'PY'
import os, sys, time

writer, reader = sys.argv[1:]
for i in range(6):
    name, new = "/small/%d" % (110 + i), b"%d" % i * (1000, 30000, 90000)[i % 3]
    for _ in range(20):  # until the directory is leased again; the kernel has name, attributes and pages then
        open(reader + name, "rb").read()
        time.sleep(0.1)
    time.sleep(2.5 if i < 2 else 0)  # the kernel believes them beyond the lease that they were told in
    with open(writer + name + (".new" if i % 2 else ""), "wb") as file:
        file.write(new)
    if i % 2:
        os.rename(writer + name + ".new", writer + name)
    time.sleep(0.07)  # the bound for a directory without a lease, and the kernel's ticks
    assert open(reader + name, "rb").read() == new, name
os.unlink(writer + name)
time.sleep(0.07)
assert not os.access(reader + name, os.R_OK)
PY
expect "what another machine has written" timeout 120 python3 "$STATE/change.py" "$STATE/first" "$STATE/reader"

expect "files that were read beside their writer" python3 test/e2e/skipped_beside_writers.py "$STATE/first" "$STATE/reader"

exec 7<"$STATE/reader/m.gguf"
kill -KILL "$(pgrep -f "^([^ ]*/)?goosefs-fuse --properties $STATE/reader.properties")"
expect "a file that was opened before the client was killed" cmp - "$ORIGIN/m.gguf" <&7
exec 7<&-
expect "a successor" test "$(figure goosefs_fuse_mount_restarts_total)" = 1
goosefs fuse stat "$STATE/reader" >"$STATE/stat.txt"
expect_text "$STATE/stat.txt" "Client restarts    1"
expect "an end" goosefs down --volumes
