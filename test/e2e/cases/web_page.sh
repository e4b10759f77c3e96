# The masters' page in a real browser: each part of it, on a master that follows, and the reason why a mount is slow while its
# origin is throttled.
# shellcheck shell=bash
. script/lib/browser.sh

NAME='<img src=x onerror=alert(1)>'
mkdir -p "$ORIGIN/data/$NAME" "$STATE/pictures"
for i in $(seq 60); do
    noise "$i" 300000 >"$ORIGIN/data/$NAME/file-$i"
    noise "$((i + 100))" 2000000 >"$ORIGIN/data/cold-$i"
done
start_web "$ORIGIN" "$STATE/web"
dataset "http://127.0.0.1:$WEB_PORT/data/"
runtime
start_plugin
expect "a data set that can be read" up_data_set
mount_volume

page() { browse test/web/page.cjs "$1" "$URL" "$STATE/pictures" "${2:-}" >"$STATE/browser.log" 2>&1 || {
    cat "$STATE/browser.log" >&2
    return 1
}; }

# One that follows: it shows what the leader knows.
follower=$(goosefs fs masterInfo | sed -n 's/.*\(hbase-master-[0-9]\).*/\1/p' | sort | uniq -c | awk '$1 == 1 {print $2; exit}')
URL=http://$(awk -v name="$follower" '$2 == name {print $1}' "$STATE/node/hbase/hosts"):26001/
expect "a load" goosefs fs load "/hbase/$NAME"
cat "$TARGET/hbase/$NAME"/* >/dev/null
expect "a page that is healthy" page healthy
expect "the files of a directory" page files "hbase/$NAME"

# Nobody else sees it: no other host, and no page of a stranger whose name leads here.
refused() { [ "$(curl -s -o /dev/null -w '%{http_code}' "$@")" = 403 ]; }
expect "a stranger's page to be refused" refused -H "Host: rebind.example" "${URL}api/v1/overview"
expect "... and to see no files" refused -H "Host: rebind.example" "${URL}api/v1/files?path=/"

# One request a second, and the others are refused.
sed -i -e 's|^http {|&\n    limit_req_zone $server_addr zone=few:1m rate=1r/s;|' -e 's|location / {|& limit_req zone=few;|' \
    "$STATE/web/nginx.conf"
kill -HUP "$WEB_PID"
(cat "$TARGET"/hbase/cold-* >/dev/null 2>&1 || true) &
READER=$!
doctor_knows() { { goosefs fsadmin doctor || true; } | grep -F "/hbase is throttled"; }
wait_for 60 "the doctor to find the reason" doctor_knows
expect "the reason why the mount is slow" page slow
kill "$READER" 2>/dev/null || true
wait "$READER" || true
if [ -n "${GFS_PICTURES:-}" ]; then
    cp "$STATE"/pictures/*.png "$GFS_PICTURES/"
fi
