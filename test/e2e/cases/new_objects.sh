# What another tool puts into the bucket appears on the mount: by its name, under a delegation, and in listings.
# shellcheck shell=bash

. test/e2e/mock_bucket.sh

put() { mock "{\"objects\": {\"$1\": {\"body\": \"$2\"}}}"; }
has() { [ "$(cat "$MNT/$1" 2>/dev/null)" = "$2" ]; }
is_listed() { find "$MNT/$1" -maxdepth 1 -printf '%f\n' | grep -x "$2" >/dev/null; }
# The client answers for the directory by itself after a few lookups.
warm_up() {
    for i in {1..10}; do
        expect "no such name" test ! -e "$MNT/$1/none-$i"
        expect "a listing" ls "$MNT/$1" >/dev/null
        sleep 0.05
    done
}
start() { # start REFRESH_INTERVAL [OPTION...]
    mkdir -p "$MNT"
    expect "a dataset" goosefs up --detach --property "goosefs.master.metadata.refresh.interval=$1" "${@:2}" \
        --option "fs.s3a.endpoint=$MOCK" --option fs.s3a.access.key=testkey --option fs.s3a.secret.key=testsecret s3://data/ "$MNT"
}

# With this interval only lookups can find a name.
put in/first 1
put lib/early.py "x = 1"
start 1d --writable
warm_up in
put in/second 2
wait_for 30 "a new object" has in/second 2
put new/dir/model.bin 3
wait_for 30 "an object in a new directory" has new/dir/model.bin 3

python3 - "$MNT/in" <<'PY' &
import itertools, pathlib, sys, time

for i in itertools.count():
    pathlib.Path(sys.argv[1], f"written-{i}").write_text("w")
    time.sleep(0.05)
PY
WRITER=$!
stop_more() { kill "$MOCK_PID" "$WRITER" 2>/dev/null || true; }
wait_for 30 "a busy writer" test -s "$MNT/in/written-20"
put in/stop 4
wait_for 30 "a new object beside the writer" has in/stop 4
kill "$WRITER"
wait "$WRITER" || true
expect "the written files" has in/written-20 w
expect "a stop" goosefs down --volumes

start 1s
warm_up in
put in/third 5
wait_for 60 "a new name in a listing" is_listed in third

expect "a zip archive" python3 -c 'import shutil, sys; shutil.make_archive(sys.argv[1], "zip", sys.argv[2])' "$STATE/new" "$MNT/new"

# Python lists a directory again only if its date has changed.
expect "a running Python to import a new module" timeout 60 python3 -B - "$MNT/lib" "$MOCK" <<'PY'
import importlib.util, json, sys, time, urllib.request

sys.path.insert(0, sys.argv[1])
assert importlib.util.find_spec("early") and not importlib.util.find_spec("later")
order = json.dumps({"objects": {"lib/later.py": {"body": "x = 2"}}}).encode()
urllib.request.urlopen(sys.argv[2] + "/_mock", order).close()
while not importlib.util.find_spec("later"):
    time.sleep(0.1)
PY

is_idle() {
    mock '{}'
    sleep 4 # four intervals
    curl -fs "$MOCK/_mock" | python3 -c 'import json, sys; sys.exit(len(json.load(sys.stdin)["requests"]) > 0)'
}
wait_for 60 "an idle mount to send no requests" is_idle
expect "an end" goosefs down --volumes
