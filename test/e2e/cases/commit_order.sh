# What a program commits with reaches the bucket after its data, and a truncated file after its program has closed it.
# shellcheck shell=bash
# shellcheck source=test/e2e/mock_bucket.sh
. test/e2e/mock_bucket.sh

mock '{"objects": {"model": {"body": "whole"}}}'
start_on_mock
expect "each commit after its data" python3 -B test/e2e/commit_order.py "$MNT" "$MOCK"

# Not by a redirection of each command: that would close a copy of the descriptor, which finishes the file.
mkfifo "$STATE/go"
python3 -c 'import os, sys
files = [os.open(path, os.O_WRONLY | os.O_CREAT | os.O_TRUNC) for path in sys.argv[2:]]
[os.write(file, b"half") for file in files]
open(sys.argv[1]).read()' "$STATE/go" "$MNT/model" "$MNT/new" &
writer=$!
wait_for 60 "the upload of an idle new file" has_body new half
expect "the whole object beside its idle writer" has_body model whole
echo >"$STATE/go"
wait $writer
wait_for 60 "the upload after the close" has_body model half
expect "an end" goosefs down --volumes
