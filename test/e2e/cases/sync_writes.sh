# A write with O_SYNC, O_DSYNC or RWF_DSYNC is on the worker's disk when it returns, with and without the page cache.
# shellcheck shell=bash

. script/lib/writable.sh
. test/e2e/edits.sh

mkdir "$ORIGIN"
start_writable "file://$ORIGIN"

syncs() { worker_total 'goosefs_worker_requests_total{type="sync"}'; }

# A handle bypasses the page cache if another node was writing the file when it was opened.
write_five() { # write_five NAME FLAG cached|uncached
    python3 -c '
import ctypes, os, sys
state, name, flag_name, mode = sys.argv[1:]
# Some builds of Python lack pwritev2 and its flags.
for_each = flag_name == "RWF_DSYNC"
flag = 2 if for_each else getattr(os, flag_name)
record = ctypes.create_string_buffer(b"record\n", 7)
vector = (ctypes.c_size_t * 2)(ctypes.addressof(record), 7)
other = os.open(f"{state}/second/{name}", os.O_WRONLY | os.O_CREAT)
if mode == "cached":
    os.close(other)
fd = os.open(f"{state}/first/{name}", os.O_WRONLY | (0 if for_each else flag))
if mode == "uncached":
    os.close(other)
for i in range(5):
    assert ctypes.CDLL(None).pwritev2(fd, vector, 1, ctypes.c_long(7 * i), flag if for_each else 0) == 7
' "$STATE" "$@"
}

for mode in cached uncached; do
    for wanted in O_SYNC:5 O_DSYNC:5 RWF_DSYNC:5 O_CLOEXEC:0; do
        name=$mode-${wanted%:*}
        before=$(syncs)
        expect "five writes" write_five "$name" "${wanted%:*}" $mode
        got=$(($(syncs) - before))
        expect "${wanted#*:} syncs for $name, not $got" [ $got = "${wanted#*:}" ]
    done
done
expect "an end" goosefs down --volumes
