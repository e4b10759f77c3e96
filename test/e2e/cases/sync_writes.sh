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
import os, sys
state, name, flag_name, mode = sys.argv[1:]
flag = getattr(os, flag_name)
for_each = flag_name.startswith("RWF")
other = os.open(f"{state}/second/{name}", os.O_WRONLY | os.O_CREAT)
if mode == "cached":
    os.close(other)
fd = os.open(f"{state}/first/{name}", os.O_WRONLY | (0 if for_each else flag))
if mode == "uncached":
    os.close(other)
for i in range(5):
    assert os.pwritev(fd, [b"record\n"], 7 * i, flag if for_each else 0) == 7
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
