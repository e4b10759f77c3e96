# A FUSE client is killed between a program's write(2) and its fsync(2) or close(2). Its successor tells the masters what they
# have not heard of.
# shellcheck shell=bash

. script/lib/writable.sh

mkdir -p "$ORIGIN"
start_writable --workers 2 "file://$ORIGIN"
expect "all that was acknowledged" timeout 300 python3 -B test/e2e/killed_writer.py "$STATE/first" "$STATE/second"
for number in 0 1 2 3 4 5 6 7 8; do
    wait_for 60 "file $number at the origin" cmp -s "$ORIGIN/written$number" "$STATE/second/written$number"
done
expect "an end" goosefs down --volumes
