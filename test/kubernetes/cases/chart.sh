# The chart with Helm: the last release's is upgraded under readers; today's is installed on nodes like those of managed
# clusters, which have no kubeconfig that a pod can use, and a read-only root.
# shellcheck shell=bash

CHART=deploy/chart/fluid
CHART_RELEASE=c1dc7b61

chart_helm() {
    local tool
    tool=$(installed "$HELM_TOOL" kubernetes-first) || return 1
    "$LAB" control env HOME="$LAB_DIR/home" "$tool/bin/helm" --namespace fluid-system "$@"
}

on_each_node() {
    local n
    for n in 1 2 3; do
        "$LAB" node "$n" "$@" || return 1
    done
}

# With today's programs.
install_released_chart() {
    give_identities || return 1
    mkdir -p "$WORK/released"
    git archive "$CHART_RELEASE" deploy/chart deploy/crds | tar -x -C "$WORK/released" &&
        chart_helm install fluid "$WORK/released/$CHART" --create-namespace --wait --timeout 10m
}

readers_verify() {
    need_readers && verify_node 1 && verify_node 2 && verify_node 3
}

mounted_below() {
    on_each_node grep -q " $1/goosefs/default/hbase/goosefs-fuse " /proc/self/mountinfo
}

apply_template() {
    chart_helm template fluid "$CHART" "$@" | k apply --server-side --force-conflicts --dry-run=server -f -
}

template_cannot_move_mounts() {
    refused 'DaemonSet.apps "csi-nodeplugin-fluid" is invalid: spec.selector' apply_template &&
        apply_template --set runtime.mountRoot=/runtime-mnt
}

upgrade_chart() {
    k apply --server-side --force-conflicts -f deploy/crds &&
        chart_helm upgrade fluid "$CHART" --wait --timeout 10m &&
        k rollout status -n fluid-system daemonset/csi-nodeplugin-fluid --timeout=600s
}

# The volumes are all that tells the mount root.
reinstall_chart() {
    chart_helm uninstall fluid --wait --timeout 10m && eventually 180 chart_gone &&
        chart_helm install fluid "$CHART" --wait --timeout 10m
}

new_reader_verifies() {
    k delete pod reader-1 --timeout=180s && start_reader 1 && verify_node 1
}

uninstall_chart() {
    clean_slate && everything_gone && eventually 120 nothing_mounted &&
        chart_helm uninstall fluid --wait --timeout 10m && eventually 180 chart_gone &&
        [ -z "$(k get validatingadmissionpolicy -o name)" ]
}

template_is_installed() {
    diff -B <(chart_helm get manifest fluid) <(chart_helm template fluid "$CHART")
}

plugin_on() {
    k get pods -n fluid-system -l app=csi-nodeplugin-fluid --field-selector "spec.nodeName=$1" \
        -o 'jsonpath={.items[0].metadata.name}'
}

# plugin_labels NODE KEY: with the token of node1's plugin.
plugin_labels() {
    k exec -n fluid-system "$(plugin_on node1)" -c plugins -- csi-node-labeler --kubeconfig= --node "$1" set "$2"
}

plugin_is_confined() {
    plugin_labels node1 fluid.io/f-default-hbase &&
        refused "only its own node" plugin_labels node2 fluid.io/f-a-b &&
        refused "only labels that begin with fluid.io/f-" plugin_labels node1 fluid.io/s-a-b &&
        refused "token names no node" k --as=system:serviceaccount:fluid-system:fluid-csi label node node1 fluid.io/f-a-b=true
}

# From this priority on, kubelet neither evicts nor refuses a pod under disk pressure.
plugin_is_critical() {
    [ "$(k get pod -n fluid-system "$(plugin_on node1)" -o 'jsonpath={.spec.priority}')" -ge 2000000000 ]
}

case_chart() {
    remove_installation >"$WORK/removal.log" || return 1
    check "the chart of $CHART_RELEASE is installed" install_released_chart
    check "pods on all nodes read every byte" readers_verify
    check "rendered manifests are refused unless they name the old mount root" template_cannot_move_mounts
    check "helm upgrade: no read error" under_fault upgrade_chart
    on_each_node rm /etc/kubernetes/kubelet.conf
    check "helm uninstall and install: no read error" under_fault reinstall_chart
    check "a new pod reads every byte" new_reader_verifies
    check "the mounts are still below /runtime-mnt" mounted_below /runtime-mnt
    check "helm uninstall leaves nothing" uninstall_chart

    on_each_node mount -o remount,bind,ro /runtime-mnt
    check "the chart is installed with default values" chart_helm install fluid "$CHART" --wait --timeout 10m
    check "helm template gives the same objects" template_is_installed
    check "pods on all nodes read every byte" readers_verify
    check "the mounts are below /var/lib/fluid/mnt" mounted_below /var/lib/fluid/mnt
    check "the plugin can set only its own labels, on its own node" plugin_is_confined
    check "the plugin is a critical pod" plugin_is_critical
    check "helm uninstall leaves nothing" uninstall_chart
    on_each_node mount -o remount,bind,rw /runtime-mnt
}
