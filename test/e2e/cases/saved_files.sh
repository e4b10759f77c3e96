# Manifests and kubeconfigs as people save them, read by the real programs.
# shellcheck shell=bash

# ---- a List in UTF-16, with a merge key, and origins with blanks ---------------------------------------------

MNT="$STATE/mnt/hbase"
mkdir -p "$MNT" "$ORIGIN"/{"my files",open,web/"my pages"}
echo first >"$ORIGIN/my files/file"
echo page >"$ORIGIN/web/my pages/file"
start_web "$ORIGIN/web" "$STATE/web"
sed 's/$/\r/' <<YAML | iconv -t UTF-16 >"$STATE/objects.yaml"
apiVersion: v1
kind: List
items:
- apiVersion: &version data.fluid.io/v1alpha1
  kind: Dataset
  metadata: &name {name: hbase}
  spec:
    accessModes: [ReadWriteMany]
    mounts:
    - <<: &fixed {readOnly: True}
      mountPoint: local://$ORIGIN/my files
      name: fixed
    - {<<: *fixed, mountPoint: "HTTP://127.0.0.1:$WEB_PORT/my pages/", name: web}
    - {<<: *fixed, mountPoint: "local://$ORIGIN/open", name: open, readOnly: no}
- apiVersion: *version
  kind: GooseFSRuntime
  metadata: *name
YAML
expect "the data set" goosefs up --detach -f "$STATE/objects.yaml" --mount "$MNT"
expect "both read-only origins" test "$(cat "$MNT"/{fixed,web}/file | paste -sd ' ')" = "first page"
refuse cp /etc/os-release "$MNT/fixed/new"
expect_text "$STATE/output" "Read-only file system"
expect "a write where a key overrides the merged one" cp /etc/os-release "$MNT/open/new"
expect "the file at its origin" timeout 60 goosefs fs persist /open
expect "the same bytes" cmp /etc/os-release "$ORIGIN/open/new"
expect "an end" goosefs down --volumes

# ---- a list of kubeconfigs, for a server whose certificate has another name than its address ------------------

mkdir "$STATE/kube"
quietly openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=api.test \
    -addext subjectAltName=DNS:api.test -keyout "$STATE/kube/key" -out "$STATE/kube/ca"
port=$(free_port)
python3 - "$STATE/kube" "$port" 2>"$STATE/kube/stderr" <<'PYTHON' &
import http.server, pathlib, ssl, sys

directory = pathlib.Path(sys.argv[1])

class Api(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        (directory / "seen").write_text(str(self.headers))
        self.send_error(403)

context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
context.load_cert_chain(directory / "ca", directory / "key")
server = http.server.HTTPServer(("127.0.0.1", int(sys.argv[2])), Api)
server.socket = context.wrap_socket(server.socket, server_side=True)
server.serve_forever()
PYTHON
API_PID=$!
stop_more() {
    kill "$API_PID"
    wait "$API_PID" || true
}
wait_for 30 "the API server" curl -sk -o /dev/null "https://127.0.0.1:$port/"

echo abc >"$STATE/kube/token"
echo 'current-context: c' >"$STATE/first"
ask() { # ask NAME_IN_THE_CERTIFICATE
    cat >"$STATE/kube/config" <<YAML
contexts: [{name: c, context: {cluster: k, user: u}}]
clusters: [{name: k, cluster: {server: "https://127.0.0.1:$port", certificate-authority: ca, tls-server-name: $1}}]
users: [{name: u, user: {tokenFile: token}}]
YAML
    : >"$STATE/kube/seen"
    KUBECONFIG="$STATE/first:$STATE/missing:$STATE/kube/config" refuse fluid-controller migrate --dry-run
}
ask api.test
expect_text "$STATE/kube/seen" "Authorization: Bearer abc"
ask other.test
expect_text "$STATE/output" "other.test"
expect "no token for a server with another name" test ! -s "$STATE/kube/seen"
