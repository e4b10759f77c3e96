# The programs a cluster on this machine needs, built or found. Sourced, not run.
# shellcheck shell=bash
#
# script/setup takes Kubernetes from conda-forge where micromamba is installed, and elsewhere builds it from
# its Go module. etcd, containerd, runc and the CNI plugins come from Debian.

KUBE_PROGRAMS=(kube-apiserver kube-controller-manager kube-scheduler kube-proxy kubelet kubectl)
KUBE_PACKAGES=(etcd-server containerd runc containernetworking-plugins busybox iptables conntrack python3 openssl iproute2
    procps curl)
KUBE_PACKAGED=1.34.3 # the newest one that conda-forge has
KUBE_ROUTER=v2.1.0
FLUID_TOOL=fluid-v1.0.8

kube_version() {
    awk '$1 == "require" && $2 == "k8s.io/kubernetes" {print $3} $1 == "k8s.io/kubernetes" {print $2}' test/kubernetes/go.mod | head -n 1
}

# A quarter of an hour on two processors.
build_kubernetes() {
    local version package=k8s.io/component-base/version minor
    version=$(kube_version)
    minor=${version#v1.}
    mkdir -p "$TOOLS/kubernetes-$version/bin"
    (cd test/kubernetes && GOTOOLCHAIN=auto CGO_ENABLED=0 go build -mod=readonly -trimpath \
        -ldflags "-s -w -X $package.gitVersion=$version -X $package.gitMajor=1 -X $package.gitMinor=${minor%%.*} -X $package.gitTreeState=clean" \
        -o "$TOOLS/kubernetes-$version/bin/" "${KUBE_PROGRAMS[@]/#/k8s.io/kubernetes/cmd/}")
}

# kubernetes_binaries: sets what the lab reads, KUBE_BIN and KUBECTL.
kubernetes_binaries() {
    local dir=$TOOLS/kubernetes-v$KUBE_PACKAGED
    [ -e "$dir/.complete" ] || dir=$(installed "kubernetes-$(kube_version)" kubernetes-first)
    export KUBE_BIN=$dir/bin KUBECTL=$dir/bin/kubectl
}

# policy_enforcer: sets ENFORCER, a program that enforces NetworkPolicies.
policy_enforcer() {
    ENFORCER=$(installed "kube-router-$KUBE_ROUTER" kubernetes-faults)/kube-router
}
