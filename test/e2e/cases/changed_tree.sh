# A mount that is only read shows what the masters know of its origin: modes that have changed, and directories that are
# gone. The kernel believes names for ten seconds.
# shellcheck shell=bash

MNT=$STATE/mnt
mkdir -p "$ORIGIN"/{closed,gone/below,swapped,file} "$MNT"
for file in closed/f gone/below/f swapped/f file/f; do
    echo old >"$ORIGIN/$file"
done
chmod a+rx "$STATE"
expect "a data set" goosefs up --detach "file://$ORIGIN" "$MNT" >"$STATE/up.txt" 2>&1
export GOOSEFS_CONF_DIR=$STATE/node/mnt/goosefs/default/mnt/conf

read_as_user() { setpriv --reuid 1234 --regid 1234 --clear-groups cat "$MNT/$1"; }
is_refused() { ! read_as_user "$1"; }

# after SECONDS FILE COMMAND...: the client has leased the directories on the way, and the kernel has just been told the names.
after() {
    local seconds=$1 file=$2
    shift 2
    for _ in {1..15}; do
        expect "$file before the change" read_as_user "$file" >/dev/null
        sleep 0.1
    done
    "$@"
    expect "masters that know it" goosefs fs loadMetadata -R -F / >/dev/null
    wait_for "$seconds" "$file to be refused" is_refused "$file"
}

swap() { rm -r "$ORIGIN/swapped" && echo new >"$ORIGIN/swapped"; }

# This process opens the directory before the change, and reads its entries again and again.
python3 - "$MNT/file" <<'PY' &
import ctypes, os, sys, time

fd = os.open(sys.argv[1], os.O_DIRECTORY)
while True:
    os.lseek(fd, 2, os.SEEK_SET)
    ctypes.CDLL(None).getdents64(fd, ctypes.create_string_buffer(4096), 4096)
    time.sleep(0.005)
PY
LISTER=$!
stop_more() { kill "$LISTER" 2>/dev/null || true; }
after 20 file/f chmod 600 "$ORIGIN/file/f" # the kernel has the mode of a file for as long as its name
stop_more
after 5 closed/f chmod 700 "$ORIGIN/closed"
after 5 gone/below/f rm -r "$ORIGIN/gone"
after 5 swapped/f swap
expect "the file that has taken a directory's name" test "$(read_as_user swapped)" = new
expect "an end" goosefs down --volumes
