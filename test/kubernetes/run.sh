#!/usr/bin/env bash
# The product on a real Kubernetes of three nodes on this machine.
set -euo pipefail
cd "$(dirname "$0")/../.."
. script/lib/common.sh
. script/lib/results.sh
. script/lib/mirror.sh
. script/lib/bucket.sh
. script/lib/goosefs_clients.sh
. test/upgrade/releases.sh
. test/kubernetes/binaries.sh
. test/kubernetes/lib.sh
. test/kubernetes/readers.sh
for file in test/kubernetes/cases/*.sh; do
    . "$file"
done

# The cases share one shell: of two functions with one name the last one would run for both.
twice=$(sed -nE 's/^([a-z0-9_]+)\(\).*/\1/p' test/kubernetes/*.sh test/kubernetes/cases/*.sh script/lib/common.sh \
    script/lib/mirror.sh script/lib/bucket.sh script/lib/goosefs_clients.sh | sort | uniq -d)
[ -z "$twice" ] || { echo "run.sh: defined more than once:" $twice >&2; exit 2; }

# A group runs on a cluster of its own, in this order: the readers of one case go on through the next ones.
declare -A CASE_GROUPS=(
    [first]="document certificates writes manual"
    [faults]="policies faults reboot upgrade evictions apiserver node lost drain objects chart"
    [features]="scaling affinity toleration sharing root clients demand tenants quotas bucket added_mount single claims sdk loads samples references webhook backup"
    [replacement]="restricted namespace replacement release"
    [pressure]="no_room refused_watch pod_values only_worker starvation disk_pressure"
    [migrate]="migrate"
    [ipv6]="ipv6 single"
    [dual-stack]="ipv6"
)
declare -A GROUP_FAMILIES=([ipv6]="6" [dual-stack]="4,6")
read -ra CASES <<<"${CASE_GROUPS[first]} ${CASE_GROUPS[faults]} ${CASE_GROUPS[features]} ${CASE_GROUPS[replacement]} ${CASE_GROUPS[pressure]} ${CASE_GROUPS[migrate]}"

# A case that is in no group would never run.
forgotten=$(declare -F | sed -n 's/^declare -f case_//p' | grep -vxFf <(tr ' ' '\n' <<<"${CASE_GROUPS[*]}") || true)
[ -z "$forgotten" ] || fail "cases that are in no group: $forgotten"

usage() {
    cat <<TEXT
Usage: test/kubernetes/run.sh [--keep] [--group GROUP | CASE...] | --down
Start a Kubernetes of three nodes, run the cases (default: all for IPv4), print "N passed, N failed".

  --keep    leave the cluster and what runs in it for the next run.sh --keep
  --down    end a cluster that was kept
Groups: ${!CASE_GROUPS[*]}
Cases: ${CASES[*]} ipv6
Environment: GFS_BIN  directory of the programs to put into the image [build/release/bin, built]
             LAB_FAMILIES  the cluster's IP families: 4, 6, 4,6 or 6,4 [the group's, or 4]
TEXT
}

prepare() {
    kubernetes_binaries
    if [ -z "${GFS_BIN:-}" ]; then
        build release programs
        GFS_BIN=build/release/bin
    fi
}

run_case() {
    local failed=$FAILED began=$SECONDS
    say "case $1"
    "case_$1" || { FAILED=$((FAILED + 1)); echo "FAILED  case $1 ended early"; }
    if [ $FAILED = "$failed" ]; then
        record passed "kubernetes.$1" "$((SECONDS - began)) s"
    else
        record failed "kubernetes.$1" "$((FAILED - failed)) checks"
    fi
}

main() {
    local name cases=() down=false
    KEEP=false
    if [ "${1:-}" = --group ]; then
        read -ra cases <<<"${CASE_GROUPS[${2:-none}]:?no such group}"
        LAB_FAMILIES=${LAB_FAMILIES:-${GROUP_FAMILIES[$2]:-4}}
        shift 2
    fi
    use_families "${LAB_FAMILIES:-4}"
    for name in "$@"; do
        case $name in
        --keep) KEEP=true ;;
        --down) KEEP=true down=true ;;
        --help | -h) usage; exit 0 ;;
        *)
            [[ " ${CASE_GROUPS[*]} " = *" $name "* ]] || { usage >&2; exit 2; }
            cases+=("$name")
            ;;
        esac
    done
    [ "$(id -u)" = 0 ] || fail "a cluster on this machine needs root"
    unshare --mount --net --pid --fork true || fail "a cluster on this machine needs namespaces"

    if $KEEP; then
        WORK=${TMPDIR:-/tmp}/goosefs-kubernetes
        mkdir -p "$WORK"
    else
        WORK=$(mktemp -d "${TMPDIR:-/tmp}/goosefs-kubernetes-XXXXXX")
    fi
    export LAB_DIR=$WORK/lab
    if $down; then
        take_down
        exit
    fi

    prepare
    trap finish EXIT
    trap 'exit 130' INT TERM
    bring_up || fail "the cluster does not start"
    for name in "${cases[@]:-${CASES[@]}}"; do
        run_case "$name"
    done
    echo "$PASSED passed, $FAILED failed"
    [ $FAILED = 0 ]
}

main "$@"
