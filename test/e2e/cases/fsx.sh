# fsx, the exerciser of file systems, on two mounts at once, with mmap, while their clients are killed every second.
# For GFS_FSX_SECONDS, with GFS_FSX_FILES files on each mount; the same again with GFS_FSX_SEED. fsx keeps its mappings, and
# gets slower with time: many short runs do more than a long one.
# shellcheck shell=bash

. script/lib/writable.sh

program=$(fsx_program)
seed=${GFS_FSX_SEED:-$RANDOM}
seconds=${GFS_FSX_SECONDS:-20}
mkdir -p "$ORIGIN"
start_writable "file://$ORIGIN"
cat >"$STATE/fsx.toml" <<'TOML'
flen = 262144
[opsize]
min = 1 # posix_fallocate(3) refuses no bytes, and fsx takes that for a difference
max = 65536
[weights]
close_open = 1.0
invalidate = 1.0
mapread = 10.0
mapwrite = 10.0
read = 10.0
write = 10.0
truncate = 5.0
fsync = 1.0
fdatasync = 1.0
posix_fallocate = 1.0
TOML
names=()
for i in $(seq "${GFS_FSX_FILES:-1}"); do
    names+=("first-$i" "second-$i")
done
runs=()
for name in "${names[@]}"; do
    # The last lines are enough: it prints what it did before a difference.
    (
        status=0
        timeout "$seconds" "$program" -v -f "$STATE/fsx.toml" -P "$STATE" -S "$((seed + ${#runs[@]}))" \
            "$STATE/${name%-*}/$name" 2>&1 | tail -n 2000 >"$STATE/fsx-$name.txt" || status=$?
        [ $status = 124 ] # it had no reason to end
    ) &
    runs+=($!)
done
while kill -0 "${runs[@]}" 2>/dev/null; do
    sleep 1
    kill_some fuse
done
operations=0
for i in "${!names[@]}"; do
    name=${names[i]}
    status=0
    wait "${runs[i]}" || status=$?
    [ $status = 0 ] || tail -n 40 "$STATE/fsx-$name.txt" >&2
    expect "no difference in $name; again: GFS_FSX_SEED=$seed GFS_FSX_FILES=${GFS_FSX_FILES:-1}" test $status = 0
    last=$(sed -n 's/^\[INFO *fsx\] *\([0-9]*\) .*/\1/p' "$STATE/fsx-$name.txt" | tail -n 1)
    operations=$((operations + last))
done
echo "$operations operations; killed $(wc -l <"$STATE/kills.txt") clients"
