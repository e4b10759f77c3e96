# A node pool's upgrade: each node is drained, deleted and replaced by an empty one, under the workloads of restricted.sh.
# shellcheck shell=bash

# Without --force, and without any step for the data sets.
replace_node() {
    k drain "node$1" --ignore-daemonsets --delete-emptydir-data --timeout=420s || { k get pods,pdb -A -o wide; return 1; }
    "$LAB" replace "$1"
    k delete node "node$1"
    "$LAB" start "$1" || return 1
    "$LAB" node "$1" ctr -n k8s.io images import - <"$WORK/image.tar"
}

team_runtimes_ready() {
    [ "$(team get goosefsruntime -o 'jsonpath={.items[*].status.masterPhase} {.items[*].status.workerPhase}')" = "Ready Ready Ready Ready" ]
}

# An inode id is only in the journal: a master that started empty would give the file another one.
first_checkpoint_id() {
    team exec single-master-0 -c goosefs-master -- goosefs fs stat -f %i "/$(reports single saved | head -n 1 | cut -d/ -f1)"
}

case_replacement() {
    local name n id
    clean_slate
    create_team restricted >/dev/null 2>&1 || return 1
    team_dataset single 1 >/dev/null
    team_dataset triple 3 >/dev/null
    check "replacement: Datasets with one and with three masters are Bound" team_bound
    for name in single triple; do
        workload verify $name 3 "$VERIFY" >/dev/null
        workload checkpoint $name 1 "$CHECKPOINT" >/dev/null
    done
    check "replacement: readers start on all nodes, and checkpoint writers" workloads_run
    check "replacement: they work" work_goes_on single triple
    id=$(first_checkpoint_id) || return 1
    for n in 1 2 3; do
        check "replacement: node$n is drained, deleted and replaced" replace_node $n
        check "replacement: no pod has had an error" work_goes_on single triple
    done
    check "replacement: all masters and workers are ready" eventually 240 team_runtimes_ready
    check "replacement: the single master has its first journal" same "$id" "$(first_checkpoint_id)"
    check "replacement: evicted writers have saved after SIGTERM" eval 'reports_at_least single saved-last 1 && reports_at_least triple saved-last 1'
    check "replacement: the bucket has every acknowledged checkpoint" finish_work single triple
    check "replacement: nothing is left, also on nodes" team_left_nothing
    k delete namespace "$TEAM" --wait=false >/dev/null
}
