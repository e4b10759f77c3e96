# Files of O_TMPFILE reach the origin only once they are linked, and leave nothing behind otherwise.
# shellcheck shell=bash

. script/lib/writable.sh

if ! printf '6.1\n%s\n' "$(uname -r)" | sort -CV; then
    echo "skipped: O_TMPFILE needs Linux 6.1"
    exit 77
fi

mkdir "$ORIGIN"
start_writable --workers 2 "file://$ORIGIN"
expect "unnamed files as on a local disk" timeout 600 python3 -B test/e2e/unnamed.py "$STATE/first" "$STATE/second" "$ORIGIN"
expect "an end" goosefs down --volumes
expect "no unnamed file at the origin" [ -z "$(find "$ORIGIN" -name '.goosefs*')" ]
