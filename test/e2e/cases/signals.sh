# A signal never fails a change that still takes effect.
# shellcheck shell=bash

. script/lib/writable.sh

mkdir -p "$ORIGIN"
start_writable "file://$ORIGIN"
expect "each change once" python3 -B test/e2e/signals.py "$STATE"
expect "an end" goosefs down --volumes
