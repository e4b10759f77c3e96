# Behind a directory's first entries, the kernel lists names without attributes. A size that it has not got drops no pages.
# shellcheck shell=bash

. script/lib/writable.sh

stop_more() {
    umount -l "$STATE/first" 2>/dev/null || true
}

mkdir -p "$ORIGIN"
start_writable "file://$ORIGIN"
LONG=$(printf 'n%.0s' {1..200})
for i in {100..699}; do
    echo one >"$STATE/first/$LONG$i"
done
for i in {100..699..50}; do
    cat "$STATE/first/$LONG$i" >/dev/null
    echo longer >"$STATE/second/$LONG$i"
done
ls -f --color=never "$STATE/first" >/dev/null
for i in {100..699..50}; do
    echo two >"$STATE/second/$LONG$i"
    expect "the other mount's last version of file $i" test "$(<"$STATE/first/$LONG$i")" = two
done
expect "an end" goosefs down --volumes --discard-unsaved
