# A web server that takes seconds for the page of a large directory is slow, not away.
# shellcheck shell=bash

mkdir -p "$ORIGIN" "$STATE/mnt"
echo bytes >"$ORIGIN/file"
PORT=$(free_port)
python3 - "$ORIGIN" "$PORT" "$STATE/slow" 2>"$STATE/server.log" <<'PY' &
import http.server, os, sys, time

class Handler(http.server.SimpleHTTPRequestHandler):
    def list_directory(self, path):
        time.sleep(3 if os.path.exists(sys.argv[3]) else 0)
        return super().list_directory(path)

os.chdir(sys.argv[1])
http.server.ThreadingHTTPServer(("127.0.0.1", int(sys.argv[2])), Handler).serve_forever()
PY
SERVER=$!
stop_more() { kill "$SERVER" 2>/dev/null || true; }
wait_for 10 "the origin" curl -fsS "http://127.0.0.1:$PORT/"
expect "a data set" goosefs up --detach "http://127.0.0.1:$PORT/" "$STATE/mnt" >"$STATE/up.txt" 2>&1
export GOOSEFS_CONF_DIR=$STATE/node/mnt/goosefs/default/mnt/conf

touch "$STATE/slow" "$ORIGIN/new"
for _ in 1 2 3; do
    expect "a fresh listing" goosefs fs ls -f / >"$STATE/ls.txt"
done
expect_text "$STATE/ls.txt" /new
expect_text "$STATE/server.log" goosefs-is-this-there
expect "a doctor that finds nothing" goosefs fsadmin doctor
expect "an end" goosefs down --volumes
