# Fluid 1.0.8 itself, with live data sets, is taken over and put back: fluid/image says what of it is real.
# shellcheck shell=bash

fluid_programs() {
    FLUID_DIR=$(installed "$FLUID_TOOL" kubernetes-migrate)
}

helm() {
    "$LAB" control "$FLUID_DIR/helm" "$@"
}

# All of its images are one.
fluid_values() {
    local name
    echo "crdUpgrade: {enabled: false}"
    echo "webhook: {enabled: false, replicas: 0}"
    echo "fluidapp: {enabled: false}"
    echo "dataset: {controller: {imagePrefix: lab.local, imageName: fluid, imageTag: '1'}}"
    echo "csi:"
    for name in registrar plugins; do
        echo "  $name: {imagePrefix: lab.local, imageName: fluid, imageTag: '1'}"
    done
    echo "runtime:"
    echo "  goosefs:"
    echo "    enabled: true"
    for name in init controller runtime fuse; do
        echo "    $name: {imagePrefix: lab.local, imageName: fluid, imageTag: '1'}"
    done
}

no_goosefs() {
    k delete --ignore-not-found -f deploy/manifests/40-policies.yaml -f deploy/manifests/30-controllers.yaml \
        -f deploy/manifests/20-csi.yaml -f deploy/manifests/10-rbac.yaml
    eventually 120 no_system_pods
}

no_system_pods() {
    [ -z "$(k get pods -n fluid-system -o name)" ]
}

fluid_ready() {
    [ "$(k get pods -n fluid-system --no-headers | awk '$2 == "1/1" || $2 == "2/2"' | wc -l)" = 5 ]
}

# The module's registrar has no entry point of its own.
install_old_fluid() {
    give_identities
    fluid_values >"$WORK/fluid-values.yaml"
    k create namespace fluid-system --dry-run=client -o yaml | k apply -f -
    helm install fluid "$FLUID_DIR/charts/fluid/fluid" --namespace default -f "$WORK/fluid-values.yaml"
    k patch daemonset -n fluid-system csi-nodeplugin-fluid --type json -p '[
        {"op": "add", "path": "/spec/template/spec/terminationGracePeriodSeconds", "value": 1},
        {"op": "add", "path": "/spec/template/spec/containers/0/command", "value": ["fluid-registrar"]},
        {"op": "replace", "path": "/spec/template/spec/containers/0/args",
         "value": ["/var/lib/kubelet/csi-plugins/fuse.csi.fluid.io/csi.sock"]}]'
    eventually 180 fluid_ready
}

old_runtime() {
    cat <<'YAML'
apiVersion: data.fluid.io/v1alpha1
kind: GooseFSRuntime
metadata: {name: hbase}
spec:
  replicas: 1
  goosefsVersion: {image: lab.local/fluid, imageTag: "1", imagePullPolicy: IfNotPresent}
  tieredstore: {levels: [{mediumtype: SSD, path: /mnt/disk1, quota: 2G, high: "0.9", low: "0.8"}]}
YAML
}

old_dataset() {
    k apply -f "$WORK/old.yaml"
    eventually 240 phase_of hbase Bound
}

# migrate STATUS [OPTION...]
migrate() {
    local want=$1 status=0
    shift
    "$LAB" control "$GFS_BIN/fluid-controller" migrate --timeout=4m "$@" || status=$?
    [ $status = "$want" ] || { echo "exit status $status"; k get pods -A -o wide; return 1; }
}

same_claim() {
    [ "$(k get pvc hbase -o 'jsonpath={.metadata.uid} {.status.phase}')" = "$1 Bound" ]
}

# The node still has the former client's mount, which the other pod has kept.
neighbour_reads() {
    reader_yaml reader-4 node1 hbase | k apply -f -
    k wait --for=condition=Ready pod reader-4 --timeout=120s
    k exec -i reader-4 -- bash -c 'cat >/tmp/sums' <"$WORK/sums"
    verify_node 4 && k delete pod reader-4
}

restart_reader() {
    k delete pod reader-1 --timeout=120s
    start_reader 1
}

case_migrate() {
    local claim
    fluid_programs || return 1
    ! k get deployment -n fluid-system goosefsruntime-controller >/dev/null 2>&1 || clean_slate
    helm uninstall fluid --namespace default --ignore-not-found >"$WORK/clean.log" 2>&1 # a former try
    no_goosefs >>"$WORK/clean.log" 2>&1
    k delete --ignore-not-found -f deploy/crds >>"$WORK/clean.log"
    { cat "$WORK/dataset.yaml"; echo ---; old_runtime; } >"$WORK/old.yaml"
    quietly test/kubernetes/fluid/image --pack "$FLUID_DIR" "$WORK/image.tar" "$WORK/old.yaml" "$WORK/fluid.tar"
    quietly "$LAB" image "$WORK/fluid.tar"

    check "migrate: Fluid 1.0.8 runs" install_old_fluid
    check "migrate: ... and serves a data set" old_dataset
    check "migrate: ... to a pod" start_reader 1
    check "migrate: ... which reads it" verify_node 1
    claim=$(k get pvc hbase -o 'jsonpath={.metadata.uid}')
    show get pods -A
    migrate 0 --dry-run | tee "$WORK/plan"
    check "migrate: the plan names the pod" grep -q default/reader-1 "$WORK/plan"
    check "migrate: Fluid's controllers go" migrate 3
    check "migrate: the pod reads on" verify_node 1
    install_fluid >"$WORK/install.log"
    check "migrate: this project's controllers run" eventually 180 system_ready
    check "migrate: the pod reads on until its runtime is taken over" verify_node 1
    check "migrate: the runtime is taken over" migrate 0
    check "migrate: the claim is the same" same_claim "$claim"
    check "migrate: a new pod beside the former one reads every byte" neighbour_reads
    check "migrate: the former one can be started again" restart_reader
    check "migrate: ... and reads every byte" verify_node 1

    no_goosefs >/dev/null 2>&1
    check "migrate: all is given back" migrate 0 --undo
    check "migrate: Fluid runs again" eventually 180 fluid_ready
    check "migrate: ... and serves the same claim" same_claim "$claim"
    check "migrate: ... to the same pod" restart_reader
    check "migrate: ... which reads every byte" verify_node 1
    check "migrate: Fluid deletes what it got back" end_old_fluid
}

# A clean cluster for the next case.
end_old_fluid() {
    k delete pod reader-1 --timeout=120s
    k delete goosefsruntime hbase --timeout=180s # while its controller is there
    k delete dataset hbase --timeout=60s
    helm uninstall fluid --namespace default
    k delete -f "$FLUID_DIR/charts/fluid/fluid/crds" --ignore-not-found --timeout=60s
    eventually 120 no_system_pods && [ -z "$(k get pods,statefulsets,daemonsets,pvc,pv -o name)" ] && install_fluid
}
