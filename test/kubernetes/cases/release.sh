# An installation of the previous release is upgraded with Helm, under the workloads of restricted.sh. One runtime names the old image.
# shellcheck shell=bash

RELEASE_IMAGE=goosefs.local/goosefs:previous

install_previous_release() {
    local tree=$WORK/previous programs
    programs=$(release_programs "$PREVIOUS_RELEASE") || return 1
    mkdir -p "$tree"
    git archive "$PREVIOUS_RELEASE" | tar -x -C "$tree" &&
        "$tree/deploy/image/build" --bin "$programs" --name "$RELEASE_IMAGE" "$tree/image.tar" &&
        "$LAB" image "$tree/image.tar" &&
        chart_helm install fluid "$tree/$CHART" --create-namespace --set "image=$RELEASE_IMAGE" --wait --timeout 10m
}

upgrade_release() {
    k apply --server-side --force-conflicts -f deploy/crds &&
        chart_helm upgrade fluid "$CHART" --set image=goosefs.local/goosefs:latest --wait --timeout 10m
}

# upgrade_says DATASET TEXT
upgrade_says() {
    team get dataset "$1" -o 'jsonpath={range .status.conditions[?(@.type=="Upgraded")]}{.reason}: {.message}{end}' | grep -F "$2"
}

# all_pods_run DATASET IMAGE
all_pods_run() {
    same "$2" "$(team get pods -l "app=goosefs,release=$1" -o 'jsonpath={range .items[*]}{.spec.containers[0].image}{"\n"}{end}' | sort -u)"
}

nodes_of_workers() {
    team get pods -l "role=goosefs-worker,release=$1" -o 'jsonpath={range .items[*]}{.spec.nodeName}{"\n"}{end}' | sort
}

# expect_upgraded DATASET NODES_OF_ITS_WORKERS
expect_upgraded() {
    check "release: $1 is upgraded" eventually 600 upgrade_says "$1" PodsReplaced
    check "release: no pod has had an error" work_goes_on single triple
    check "release: all its pods run the new image" all_pods_run "$1" goosefs.local/goosefs:latest
    check "release: its workers have their former nodes" same "$2" "$(nodes_of_workers "$1")"
}

case_release() {
    local name
    local -A nodes
    remove_installation >"$WORK/removal.log" || return 1
    check "release: the previous one is installed" install_previous_release
    create_team privileged >/dev/null 2>&1 || return 1
    team_dataset single 1 >/dev/null
    team_dataset triple 3 >/dev/null
    team patch goosefsruntime triple --type=merge \
        -p "{\"spec\":{\"goosefsVersion\":{\"image\":\"${RELEASE_IMAGE%:*}\",\"imageTag\":\"${RELEASE_IMAGE#*:}\"}}}" >/dev/null
    check "release: Datasets with one and with three masters are Bound" team_bound
    for name in single triple; do
        workload verify $name 2 "$VERIFY" >/dev/null
        workload checkpoint $name 1 "$CHECKPOINT" >/dev/null
    done
    check "release: readers and checkpoint writers start" workloads_run
    check "release: they work" work_goes_on single triple
    for name in single triple; do
        nodes[$name]=$(nodes_of_workers $name)
    done

    check "release: helm upgrade" upgrade_release
    expect_upgraded single "${nodes[single]}"
    check "release: triple says that it names an old image" eventually 240 upgrade_says triple "spec.goosefsVersion names $RELEASE_IMAGE"
    check "release: its pods stay" all_pods_run triple "$RELEASE_IMAGE"
    team patch goosefsruntime triple --type=merge -p '{"spec":{"goosefsVersion":null}}' >/dev/null
    expect_upgraded triple "${nodes[triple]}"

    check "release: the bucket has every acknowledged checkpoint" finish_work single triple
    check "release: helm uninstall leaves nothing" uninstall_chart
    k delete namespace "$TEAM" --wait=false >/dev/null
}
