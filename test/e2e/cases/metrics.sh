# A real Prometheus reads a data set: every name and label that alerts and dashboard ask for is there, nothing alarms, and a
# master that hangs does.
# shellcheck shell=bash
command -v prometheus >/dev/null || fail "Prometheus is not installed: run script/setup --for metrics"

MONITORING=$PWD/deploy/chart/fluid/monitoring
FUSE_PORT=$(free_port)
NODE_PORT=$(free_port)
PROMETHEUS=127.0.0.1:$(free_port)
PROMETHEUS_PID=
stop_more() {
    [ -z "$PROMETHEUS_PID" ] || { kill "$PROMETHEUS_PID" && wait "$PROMETHEUS_PID" || true; }
}

mkdir -p "$ORIGIN/hbase"
for i in $(seq 40); do
    noise "$i" 2000000 >"$ORIGIN/hbase/cold-$i"
done
start_web "$ORIGIN" "$STATE/web"
dataset "http://127.0.0.1:$WEB_PORT/hbase/"
runtime hbase 3 1
cat >>"$STATE/runtime.yaml" <<YAML
  fuse:
    properties:
      goosefs.fuse.web.address: 127.0.0.1:$FUSE_PORT
YAML
start_plugin --metrics-addr="127.0.0.1:$NODE_PORT"
expect "a data set that can be read" up_data_set
mount_volume

# pod ADDRESS APP PORT NAME [ROLE]: as Kubernetes tells Prometheus of a pod.
pod() {
    cat <<YAML
- targets: ["$1"]
  labels:
    __meta_kubernetes_namespace: default
    __meta_kubernetes_pod_name: "$4"
    __meta_kubernetes_pod_node_name: here
    __meta_kubernetes_pod_container_port_name: "$3"
    __meta_kubernetes_pod_label_app: "$2"
    __meta_kubernetes_pod_label_release: hbase
    __meta_kubernetes_pod_label_role: "${5:-}"
YAML
}
{
    while read -r address name; do
        case $name in
        *-master-*) pod "$address:26001" goosefs web "$name" goosefs-master ;;
        *-worker-*) pod "$address:26004" goosefs web "$name" goosefs-worker ;;
        esac
    done <"$STATE/node/hbase/hosts"
    pod "127.0.0.1:$FUSE_PORT" goosefs web hbase-fuse-0 goosefs-fuse
    pod "127.0.0.1:$NODE_PORT" csi-nodeplugin-fluid metrics csi-0
} >"$STATE/pods.yml"

# The file for people, but for the way to find pods.
{
    echo "global: {scrape_interval: 1s, evaluation_interval: 1s}"
    echo "rule_files: [$MONITORING/rules.yaml]"
    sed "s|kubernetes_sd_configs: .*|file_sd_configs: [{files: [$STATE/pods.yml]}]|" "$MONITORING/scrape.yaml"
} >"$STATE/prometheus.yml"
prometheus --config.file="$STATE/prometheus.yml" --storage.tsdb.path="$STATE/prometheus" \
    --web.listen-address="$PROMETHEUS" 2>"$STATE/prometheus.txt" &
PROMETHEUS_PID=$!

# Each time a file that nobody has read yet, so that there are rates.
read_files=0
asked() {
    cat "$TARGET/hbase/cold-$((read_files++ % 40 + 1))" >/dev/null
    python3 test/e2e/metrics.py "http://$PROMETHEUS" "$MONITORING" >"$STATE/answer" 2>&1
}
(wait_for 60 "all that alerts and dashboard ask for" asked) || { cat "$STATE/answer" >&2; exit 1; }
cat "$STATE/answer"

alarms() { curl -fsS "http://$PROMETHEUS/api/v1/alerts" | grep -o '"alertname":"[^"]*"'; }
is_quiet() { curl -fsS "http://$PROMETHEUS/api/v1/alerts" | grep -F '"alerts":[]'; }
wait_for 60 "no alarm" is_quiet # GooseFSNoLeader is pending until the leader's first scrape
leader=$(goosefs fs leader)
for i in 0 1 2; do
    [ "hbase-master-$i" = "$leader" ] || follower=$(process_pid "hbase-master-$i")
done
kill -STOP "$follower"
alarmed() { alarms | grep -q GooseFSMasterMissing; }
wait_for 60 "an alarm for a master that hangs" alarmed
kill -CONT "$follower"
