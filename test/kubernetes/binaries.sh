# The programs a cluster on this machine needs. Sourced, not run.
# shellcheck shell=bash
#
# script/setup takes Kubernetes from conda-forge. etcd, containerd, runc and the CNI plugins come from Debian.

KUBE_PACKAGES=(etcd-server containerd runc containernetworking-plugins busybox iptables conntrack python3 openssl iproute2
    procps curl)
KUBE_PACKAGED=1.34.3 # the newest one that conda-forge has
KUBE_ROUTER=v2.1.0
FLUID_TOOL=fluid-v1.0.8

# kubernetes_binaries: sets what the lab reads, KUBE_BIN and KUBECTL.
kubernetes_binaries() {
    local dir
    dir=$(installed "kubernetes-v$KUBE_PACKAGED" kubernetes-first)
    export KUBE_BIN=$dir/bin KUBECTL=$dir/bin/kubectl
}

# policy_enforcer: sets ENFORCER, a program that enforces NetworkPolicies.
policy_enforcer() {
    ENFORCER=$(installed "kube-router-$KUBE_ROUTER" kubernetes-faults)/kube-router
}
