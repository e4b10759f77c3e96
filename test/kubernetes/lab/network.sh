# The lab's addresses and links. All of them exist only inside its own network namespaces. Sourced by lab, not run.
# shellcheck shell=bash

FAMILIES=4 # unless 'up' is told otherwise

# by_family FAMILY IPV4 IPV6: one of the two values.
by_family() { if (($1 == 4)); then echo "$2"; else echo "$3"; fi; }

# The first argument of these is the family, 4 or 6.
machine_ip() { by_family "$1" "10.99.0.$2" "fd00:99::$2"; } # 1 is the control plane, 10+N node N
machine_cidr() { echo "$(machine_ip "$@")/$(by_family "$1" 24 64)"; }
pod_cidr() { by_family "$1" "10.244.$2.0/24" "fd00:244:0:$2::/64"; } # of node N
all_pods_cidr() { by_family "$1" 10.244.0.0/16 fd00:244::/48; }
service_ip() { by_family "$1" "10.96.0.$2" "fd00:96::$2"; }
service_cidr() { by_family "$1" 10.96.0.0/16 fd00:96::/112; }
cni_range() { echo "[{\"subnet\": \"$(pod_cidr "$@")\"}]"; }
cni_route() { echo "{\"dst\": \"$(by_family "$1" 0.0.0.0/0 ::/0)\"}"; }

# each_family FUNCTION ARG...: its results for the cluster's families, separated by commas.
each_family() {
  local family
  for family in ${FAMILIES/,/ }; do "$1" "$family" "${@:2}"; done | paste -sd,
}

# The API server, DNS and the kubelets are reached by the primary family.
# shellcheck disable=SC2034  # lab reads them
set_addresses() {
  [[ $FAMILIES =~ ^(4|6|4,6|6,4)$ ]] || die "LAB_FAMILIES: 4, 6, 4,6 or 6,4, not '$FAMILIES'"
  PRIMARY=${FAMILIES%,*}
  ANY_IP=$(by_family "$PRIMARY" 0.0.0.0 ::)
  CONTROL_IP=$(machine_ip "$PRIMARY" 1)
  API=https://$(by_family "$PRIMARY" "$CONTROL_IP" "[$CONTROL_IP]") # port 443: see control_wire
  API_SERVICE_IP=$(service_ip "$PRIMARY" 1)
  DNS_IP=$(service_ip "$PRIMARY" 10)
}

node_ip() { machine_ip "$PRIMARY" $((10 + $1)); }

# net_sysctl MACHINE PATH VALUE: a setting below /proc/sys/net, if the kernel has it.
net_sysctl() {
  # shellcheck disable=SC2016  # for the inner shell
  in_net "$1" bash -euc '[[ ! -e $1 ]] || echo "$2" >"$1"' - "/proc/sys/net/$2" "$3"
}

prepare_links() { # MACHINE
  in_net "$1" ip link set lo up
  # Duplicate address detection would keep each new IPv6 address unusable for a second.
  [[ $FAMILIES == 4 ]] || net_sysctl "$1" ipv6/conf/default/accept_dad 0
}

control_wire() {
  local family
  prepare_links control
  in_net control ip link add lab0 type bridge
  in_net control ip link set lab0 up
  for family in ${FAMILIES/,/ }; do
    in_net control ip addr add "$(machine_cidr "$family" 1)" dev lab0
    # traffic between nodes only crosses the bridge: not a matter for packet filters here
    net_sysctl control "bridge/bridge-nf-call-$(by_family "$family" iptables ip6tables)" 0
  done
  # Without kube-proxy nothing translates Service addresses. The two that every pod needs must
  # work all the same: the control plane owns them, and the API server listens on the port of
  # its Service.
  in_net control ip addr add "$API_SERVICE_IP" dev lo
  in_net control ip addr add "$DNS_IP" dev lo
}

node_wire() { # N
  local n=$1 node=node$1 family i pid
  pid=$(init_pid "$node")
  prepare_links "$node"
  in_net control ip link add "$node" type veth peer name eth0 netns "$pid"
  in_net control ip link set "$node" master lab0 up
  in_net "$node" ip link set eth0 up
  for family in ${FAMILIES/,/ }; do
    net_sysctl "$node" "$(by_family "$family" ipv4/ip_forward ipv6/conf/all/forwarding)" 1
    in_net "$node" ip addr add "$(machine_cidr "$family" $((10 + n)))" dev eth0
    in_net "$node" ip route add "$(service_cidr "$family")" via "$(machine_ip "$family" 1)"
    # the API server calls pods directly, for webhooks and the like
    in_net control ip route replace "$(pod_cidr "$family" "$n")" via "$(machine_ip "$family" $((10 + n)))"
    for ((i = 1; i <= NODES; i++)); do
      ((i == n)) || in_net "$node" ip route add "$(pod_cidr "$family" "$i")" via "$(machine_ip "$family" $((10 + i)))"
    done
  done
}
