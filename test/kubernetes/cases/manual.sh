# The README's commands for Kubernetes and those of docs/start-kubernetes.md, as the pages have them: the image goes
# through a registry, Helm installs the chart, and a pod reads from a bucket and writes a checkpoint to it.
# shellcheck shell=bash

MANUAL_REGISTRY=localhost:5000 # containerd pulls from localhost without TLS

# One registry on the loopback interface of each machine, all with the same storage.
start_registries() {
    local dir=$WORK/manual machine
    cp "$(installed docker-registry kubernetes-first)/usr/bin/docker-registry" "$dir/registry" || return 1
    cat >"$dir/registry.yaml" <<YAML
version: 0.1
storage: {filesystem: {rootdirectory: $dir/storage}}
http: {addr: "127.0.0.1:${MANUAL_REGISTRY#*:}"}
YAML
    printf '[[registry]]\nlocation = "%s"\ninsecure = true\n' "$MANUAL_REGISTRY" >"$dir/home/.config/containers/registries.conf"
    for machine in control "node 1" "node 2" "node 3"; do
        # shellcheck disable=SC2016,SC2086 # the inner shell expands $$; "node 1" is two arguments
        "$LAB" $machine setsid bash -c 'echo $$ >"$1/$2.pid"; exec "$1/registry" serve "$1/registry.yaml"' - "$dir" "$machine" \
            >>"$dir/registry.log" 2>&1 &
        # shellcheck disable=SC2086
        eventually 60 "$LAB" $machine curl -fsS -o /dev/null --noproxy '*' "http://$MANUAL_REGISTRY/v2/" 2>/dev/null || return 1
    done
}

stop_registries() {
    local machine pid
    for machine in control "node 1" "node 2" "node 3"; do
        if read -r pid <"$WORK/manual/$machine.pid"; then
            # shellcheck disable=SC2086
            "$LAB" $machine kill "$pid"
        fi
    done
}

# A new user's cluster has nothing of ours.
remove_installation() {
    k get crd datasets.data.fluid.io >/dev/null 2>&1 || return 0
    clean_slate && k delete --ignore-not-found --timeout=180s -k deploy/manifests && k delete --ignore-not-found -f deploy/crds
}

# The pages' commands in one shell. Two changes: the image is made of the programs under test, outside the source tree; and
# the pod's log is kept, since the page deletes the pod.
run_pages() {
    local dir=$WORK/manual helm
    helm=$(installed "$HELM_TOOL" kubernetes-first) || return 1
    python3 -B test/docs/commands.py "IMAGE=$MANUAL_REGISTRY/goosefs:manual" "ENDPOINT=$BUCKETS" BUCKET=manual \
        'README.md#Run it on Kubernetes' docs/start-kubernetes.md |
        sed -e "s#^deploy/image/build #&--bin $GFS_BIN #" -e "s#goosefs\.tar#$dir/&#" \
            -e "/^kubectl wait pod\/trainer/a kubectl logs trainer >$dir/trainer.log" >"$dir/pages.sh" || return 1
    "$LAB" control env HOME="$dir/home" \
        PATH="$helm/bin:$(dirname "$KUBECTL"):$PATH" AWS_ACCESS_KEY_ID="$STORE_KEY" AWS_SECRET_ACCESS_KEY="$STORE_SECRET" \
        bash "$dir/pages.sh"
}

case_manual() {
    local bucket=$WORK/www/manual started
    rm -rf "$WORK/manual" "$bucket"
    mkdir -p "$WORK/manual/home/.config/containers" "$bucket/train"
    noise 29 $((3 << 20)) >"$bucket/train/part-0"
    start_buckets && start_registries && remove_installation >"$WORK/manual/removal.log" || return 1

    started=$SECONDS
    check "the commands of the README and of the getting-started page work" run_pages
    echo "they took $((SECONDS - started)) s"
    check "the pod read the object" grep -F "$(sha256sum <"$bucket/train/part-0" | cut -d' ' -f1)" "$WORK/manual/trainer.log"
    check "the bucket has the checkpoint" test "$(stat -c %s "$bucket/demo.ckpt")" = $((16 << 20))
    check "nothing of the dataset is left" eventually 60 everything_gone
    check "nothing of the chart is left" eventually 120 chart_gone
    stop_registries
}

chart_gone() {
    [ -z "$(k get pod,deployment,daemonset -n fluid-system -o name; k get csidriver -o name)" ]
}
