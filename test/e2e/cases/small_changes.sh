# What a change costs follows the change: an open makes no new version, appends copy a file once, and a file that changes all
# the time reaches the origin.
# shellcheck shell=bash

. script/lib/writable.sh

# version FILE: at a directory origin, each upload makes another inode.
version() {
    stat -c '%i %y' "$ORIGIN/$1"
}

mkdir -p "$ORIGIN"
echo "as it was" | tee "$ORIGIN/opened" "$ORIGIN/deleted" >"$ORIGIN/written"
head -c 3M /dev/urandom >"$ORIGIN/long.log"
cp "$ORIGIN/long.log" "$STATE/long.log"
start_writable --property goosefs.user.file.persistence.initial.wait.time=500ms "file://$ORIGIN"

before=$(version opened)
expect "a file that is cached" cmp "$STATE/first/deleted" "$ORIGIN/deleted"
rm "$ORIGIN/deleted"
expect "opens without a write" python3 - "$STATE/first" <<'PYTHON'
import os, sys
for name in ("opened", "deleted"):
    for flags in (os.O_RDWR, os.O_WRONLY, os.O_WRONLY | os.O_APPEND, os.O_RDWR | os.O_CREAT):
        fd = os.open(f"{sys.argv[1]}/{name}", flags)
        assert not flags & os.O_RDWR or os.read(fd, 100) == b"as it was\n"
        os.fsync(fd)
        os.close(fd)
with open(f"{sys.argv[1]}/written", "r+b") as f:
    assert f.read(3) == b"as "
    f.seek(3)
    f.write(b"IT")
PYTHON
expect "an origin that has all" goosefs fs persist --timeout 2m /
expect "the same version" test "$(version opened)" = "$before"
expect "that what others have deleted stays away" test ! -e "$ORIGIN/deleted"
expect_text "$ORIGIN/written" "as IT was"

# The mode of a file that is open for writing here, changed on another node.
exec 3>"$STATE/first/open"
echo line >&3
for mode in 600 640 604; do
    chmod "$mode" "$STATE/second/open"
    expect "the other node's mode" test "$(stat -L -c %a "/proc/$$/fd/3")" = "$mode"
done
exec 3>&-

for line in $(seq 30); do
    echo "line $line" | tee -a "$STATE/long.log" >>"$STATE/$([ $((line % 10)) = 5 ] && echo second || echo first)/long.log"
    expect "each line on the other node" cmp "$STATE/long.log" "$STATE/second/long.log"
done
wait_for 120 "the long log at the origin" cmp -s "$STATE/long.log" "$ORIGIN/long.log"

deadline=$((SECONDS + 120))
until [ -s "$ORIGIN/busy.log" ]; do
    expect "a log at the origin while it grows" test $SECONDS -lt $deadline
    date >>"$STATE/first/busy.log"
    sleep 0.4
done
expect "an end" goosefs down --volumes
