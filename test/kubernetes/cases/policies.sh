# The runtime's NetworkPolicies in force. The lab's network enforces none, so kube-router does, in each node.
# From this case on it goes on until the cluster ends, but for nodes that are lost meanwhile.
# shellcheck shell=bash

start_enforcers() {
    local n
    for n in 1 2 3; do
        ! "$LAB" node "$n" pgrep -x kube-router >/dev/null || continue
        # shellcheck disable=SC2016  # for the inner shell
        "$LAB" node "$n" bash -c 'setsid "$@" >/run/kube-router.log 2>&1 </dev/null &' - \
            "$ENFORCER" --kubeconfig="$LAB_DIR/admin.kubeconfig" --hostname-override="node$n" \
            --run-firewall=true --run-router=false --run-service-proxy=false --health-port=0 \
            --service-cluster-ip-range=10.96.0.0/16
    done
}

# ports ROLE: "address:port" of all that its pods listen on, but for those of their own loopback.
ports() {
    local pod address port
    for pod in $(k get pods -l "release=hbase,role=goosefs-$1" -o name); do
        address=$(k get "$pod" -o 'jsonpath={.status.podIP}')
        k exec "$pod" -- cat /proc/net/tcp /proc/net/tcp6 | awk '$4 == "0A" && $2 !~ /^0100007F|01000000:/ {print $2}' |
            while IFS=: read -r _ port; do
                echo "$address:$((16#$port))"
            done
    done | sort -u
}

# reached NAMESPACE POD TARGET...: those to which the pod can connect. kube-router refuses connections, so none waits.
reached() {
    # shellcheck disable=SC2016
    k exec -n "$1" "$2" -- bash -c '
        for target in "$@"; do
            (exec 3<>"/dev/tcp/${target/:/\/}") 2>/dev/null && echo "$target"
        done
        true' - "${@:3}" | sort -u
}

start_stranger() {
    k create namespace strangers --dry-run=client -o yaml | k apply -f -
    k apply -n strangers -f - <<YAML
apiVersion: v1
kind: Pod
metadata: {name: stranger, labels: {app: goosefs, release: hbase, role: goosefs-master, test: stranger}}
spec:
  nodeName: node1
  terminationGracePeriodSeconds: 1
  containers:
    - name: stranger
      image: goosefs.local/goosefs:latest
      imagePullPolicy: Never
      command: [sleep, infinity]
YAML
    k wait -n strangers --for=condition=Ready pod stranger --timeout=60s
}

# Masters' and workers' web ports, as docs/security.md has them. A master reaches all.
only_web_reached() {
    local targets
    mapfile -t targets < <(ports master; ports worker)
    [ ${#targets[@]} = 15 ] || { printf '%s\n' "${targets[@]}"; return 1; }
    same "$(printf '%s\n' "${targets[@]}" | sort -u)" "$(reached default hbase-master-0 "${targets[@]}")" &&
        same "$(printf '%s\n' "${targets[@]}" | grep -E ':(26001|26004)$' | sort -u)" \
            "$(reached strangers stranger "${targets[@]}")"
}

create_all() {
    create_dataset && create_runtime && eventually 180 phase_of hbase Bound && eventually 60 runtime_table
}

case_policies() {
    local n
    policy_enforcer || return 1
    clean_slate
    start_enforcers
    check "a data set becomes ready" create_all
    check "pods on all nodes mount the claim" start_readers
    for n in 1 2 3; do
        check "every byte on node$n is the origin's" verify_node "$n"
        start_loop "$n"
    done
    check "a stranger's pod runs" start_stranger
    check "masters reach all ports, the stranger the web ports alone" eventually 60 only_web_reached
    check "masters are replaced: no read error" under_fault delete_each master
    check "the stranger reaches the web ports alone" eventually 60 only_web_reached
    k delete namespace strangers --wait=false >/dev/null
}
