# `fs chmod -R` passes files that a program replaces meanwhile, and `fs rm -R` says what it has done to a mount point.
# shellcheck shell=bash
# shellcheck source=test/e2e/mock_bucket.sh
. test/e2e/mock_bucket.sh

start_on_mock
mkdir "$MNT"/{busy,quiet}
touch "$MNT"/busy/{0..59} "$MNT/quiet/file"
python3 - "$MNT/busy" "$STATE/stop" <<'PYTHON' &
import itertools, os, sys
for n in itertools.takewhile(lambda _: not os.path.exists(sys.argv[2]), itertools.count(step=7)):
    open(f"{sys.argv[1]}/next", "w").close()
    os.rename(f"{sys.argv[1]}/next", f"{sys.argv[1]}/{n % 60}")
PYTHON
replacer=$!
for mode in 700 750 755; do
    expect "chmod -R $mode beside the program" goosefs fs chmod -R $mode /
    expect "the mode behind the busy directory" test "$(stat -c %a "$MNT/quiet/file")" = $mode
done
touch "$STATE/stop"
expect "no error in the program" wait $replacer

mock '{"objects": {"other/old": {"body": "old"}}}'
expect "a second mount" goosefs fs mount --option "fs.s3a.endpoint=$MOCK" --option fs.s3a.access.key=testkey \
    --option fs.s3a.secret.key=testsecret /second s3://data/other/
refuse goosefs fs rm -R /second
expect "the effect" grep -q "is empty now" "$STATE/output"
expect "an end" goosefs down --volumes
