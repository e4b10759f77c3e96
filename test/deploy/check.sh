#!/usr/bin/env bash
# What is deployed, checked without a cluster and without a container engine.
# Usage: test/deploy/check.sh [--render] [--update]
#   --render    also: the chart as Helm renders it (chart_test.py)
#   --update    write test/deploy/beside-fluid.diff anew
set -euo pipefail
cd "$(dirname "$0")/../.."

FAILED=0
RENDER=false
TMP=$(mktemp -d)
trap 'rm -r "$TMP"' EXIT
UPDATE=false

bad() {
    echo "FAILED  $*" >&2
    FAILED=1
}

# same WHAT LIST1 LIST2
same() {
    diff <(sort <<<"$2") <(sort <<<"$3") >&2 || bad "$1"
}

generated() {
    deploy/generate --check >&2 || bad "deploy/manifests is not what deploy/generate makes"
}

# Each program of the build is in the image, and nothing else.
programs() {
    same "deploy/image/programs and the programs of the build differ" "$(cat deploy/image/programs)" \
        "$(git grep -h -o 'gfs_program([a-z-]*' -- '*CMakeLists.txt' | cut -d'(' -f2)"
}

# The image is built from what this machine builds from.
packages() {
    local setup list
    setup=$(sed -n '/^PACKAGES=(/,/^)/p; /^FUSE_PACKAGES=/p' script/setup | grep -v '#' | grep -oE '[a-z][a-z0-9.+-]+')
    while read -r list; do
        grep -qxF -- "$list" <<<"$setup" || bad "deploy/image/packages-build has $list, script/setup has not"
    done <deploy/image/packages-build
    while read -r list; do
        grep -qxF -- "$list" deploy/image/packages-build || bad "script/setup has $list, deploy/image/packages-build has not"
    done < <(grep -E -- '-dev$' <<<"$setup")
    for list in deploy/image/packages-build deploy/image/packages-run deploy/image/programs; do
        LC_ALL=C sort -uc "$list" || bad "$list is not sorted, or has something twice"
    done
}

dockerfile() {
    local source base
    while read -r base; do
        [[ $base =~ ^[a-z/.]+:[0-9a-z.-]+$ && $base != *:latest ]] || bad "Dockerfile: base $base names no version"
    done < <(awk '$1 == "FROM" && $2 != "scratch" {print $2}' Dockerfile)
    for source in $(awk '$1 == "COPY" && $2 !~ /^--from/ {print $2}' Dockerfile); do
        [ -e "$source" ] || bad "Dockerfile: COPY of $source, which is not there"
    done
    # One layer for a list and what is installed from it, and nothing of apt left in it.
    awk '/^RUN/ {run = ""} {run = run $0} /[^\\]$/ && run ~ /^RUN/ {print run; run = ""}' Dockerfile |
        grep 'apt-get' | while read -r run; do
        [[ $run == *"apt-get update"* && $run == *--no-install-recommends* && $run == *"rm -rf /var/lib/apt/lists"* ]] || echo "$run"
    done | grep . >&2 && bad "Dockerfile: apt-get without update, --no-install-recommends or removal of lists"
    return 0
}

rendered() {
    local helm python
    helm=$(. script/lib/common.sh && installed "$HELM_TOOL" chart)
    python=$(. script/lib/common.sh && installed "$YAML_PYTHON" chart)
    "$python/bin/python" -B test/deploy/chart_test.py "$helm/bin/helm" || bad "the chart as Helm renders it"
}

# What beside-fluid.yaml changes. Nothing that it installs has the place or name of something that Fluid 1.1 has.
beside() {
    local dir
    dir=$(mktemp -d)
    deploy/generate -f deploy/chart/fluid/beside-fluid.yaml --namespace goosefs-system --output "$dir"
    diff -r -U0 deploy/manifests "$dir" | grep '^[-+] ' >"$dir/diff" || true
    if $UPDATE; then
        cp "$dir/diff" test/deploy/beside-fluid.diff
    fi
    diff "$dir/diff" test/deploy/beside-fluid.diff >&2 ||
        bad "the chart beside Fluid is not what test/deploy/beside-fluid.diff says"
    if grep -nE 'fluid-system|fuse\.csi\.fluid\.io|/runtime-mnt' "$dir"/[0-9]*.yaml >&2; then
        bad "the chart beside Fluid names what is Fluid's"
    fi
    rm -r "$dir"
}

# With kubelet's identity the node plugin gets kubeConfigFile, or else kubeadm's file.
kubelet_conf() {
    deploy/generate --set csi.nodeIdentity=kubelet --output "$TMP"
    grep -qF 'path: "/etc/kubernetes/kubelet.conf"' "$TMP/20-csi.yaml" || bad "the chart has no default for csi.kubelet.kubeConfigFile"
    deploy/generate --set csi.nodeIdentity=kubelet --set csi.kubelet.kubeConfigFile=/etc/own --output "$TMP"
    grep -qF 'path: "/etc/own"' "$TMP/20-csi.yaml" || bad "the chart does not take csi.kubelet.kubeConfigFile"
}

# What the class for Fluid names is what the program has: commands, Secrets, and where they are mounted.
engine() {
    local name
    for name in $(grep -oP '(goosefs, fluid, |secretName: )\K[a-z-]+' deploy/fluid/cacheruntimeclass.yaml) \
        /etc/goosefs-tls /run/goosefs/worker; do
        grep -q -- "$name" deploy/fluid/cacheruntimeclass.yaml && git grep -qF -- "\"$name" -- goosefs/fluid goosefs/cli/verbs.c ||
            bad "deploy/fluid/cacheruntimeclass.yaml and the program differ in $name"
    done
}

# Alerts and dashboard link to headings of docs/troubleshooting.md, as web servers of repositories make links of them.
runbooks() {
    local link headings dir=deploy/chart/fluid/monitoring
    headings=$(sed -n 's/^##* //p' docs/troubleshooting.md | tr 'A-Z ' 'a-z-' | tr -cd 'a-z0-9\n-')
    for link in $(grep -rhoP 'docs/troubleshooting.md#\K[^"]+' $dir | sort -u); do
        grep -qx -- "$link" <<<"$headings" ||
            bad "an alert or the dashboard links to docs/troubleshooting.md#$link, which is no heading"
    done
    [ "$(grep -c 'alert:' $dir/rules.yaml)" = "$(grep -c 'runbook_url: docs/troubleshooting.md#' $dir/rules.yaml)" ] ||
        bad "an alert has no runbook_url"
}

# Both ways to find pods give them the same labels: PodMonitors of the chart, and scrape.yaml.
labels() {
    local added='pod_phase|kubernetes_namespace|pod_name' # by the operator itself
    diff <(sed -n 's/targetLabel/target_label/; s/^ *- {sourceLabels/- {source_labels/p' \
        deploy/chart/fluid/templates/60-monitoring.yaml) \
        <(sed -nE "/$added/d; s/^ *- \{source_labels/- {source_labels/p" deploy/chart/fluid/monitoring/scrape.yaml) >&2 ||
        bad "the chart's PodMonitors (<) and monitoring/scrape.yaml (>) give other labels"
}

while [ $# -gt 0 ]; do
    case "$1" in
    --render) RENDER=true ;;
    --update) UPDATE=true ;;
    *) sed -n '2,5p' "$0"; exit 2 ;;
    esac
    shift
done
generated
programs
packages
dockerfile
beside
kubelet_conf
engine
runbooks
labels
if $RENDER; then
    rendered
fi
exit $FAILED
