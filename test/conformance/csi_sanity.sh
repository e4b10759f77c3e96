#!/usr/bin/env bash
# csi-sanity, Identity and Node services, against the plugin, with a stub controller for the cases that
# want volumes created. CSI_SANITY names another build of the program.
#   usage: csi_sanity.sh BIN_DIR TEST_DIR
set -euo pipefail

. "$(dirname "$0")/../../script/lib/common.sh"

BIN=$(cd "$1" && pwd)
TEST=$(cd "$2" && pwd)

if [ "$(id -u)" != 0 ]; then
    echo "skipped: mounting needs root"
    exit 77
fi
if [ -z "${IN_NAMESPACE:-}" ]; then
    IN_NAMESPACE=1 exec unshare --mount --propagation private "$0" "$BIN" "$TEST"
fi
SANITY=${CSI_SANITY:-$(installed "csi-sanity-$CSI_SANITY_VERSION" integration)/csi-sanity}

DIR=$(mktemp -d /tmp/gfs-csi-sanity-XXXXXX)
PIDS=()
cleanup() {
    local pid
    for pid in "${PIDS[@]}"; do
        kill -TERM "$pid" 2>/dev/null || true
        wait "$pid" || true
    done
    umount -R -l "$DIR/runtime-mnt/goosefs/default/sanity/goosefs-fuse" 2>/dev/null || true
    rm -rf --one-file-system "$DIR"
}
trap cleanup EXIT

FLUID_PATH=$DIR/runtime-mnt/goosefs/default/sanity/goosefs-fuse
mkdir -p "$FLUID_PATH" "$DIR/kubelet/pods" "$DIR/kubelet/plugins"
mount -t tmpfs tmpfs "$FLUID_PATH"
printf 'fluid_path: %s\nmount_type: tmpfs\n' "$FLUID_PATH" >"$DIR/parameters.yaml"

"$BIN/csi-nodeplugin-fluid" start --nodeid=sanity --endpoint="unix://$DIR/csi.sock" \
    --kubelet-root="$DIR/kubelet" --mount-root="$DIR/runtime-mnt" --state-dir="$DIR/state" \
    --launch-mode=pod --keeper-socket= --no-registrar 2>"$DIR/plugin.log" &
PIDS+=($!)
"$TEST/csi_controller_stub" "unix://$DIR/controller.sock" &
PIDS+=($!)

# csi-sanity asks the controller endpoint for identity when it has one, so that part runs without.
run() {
    if ! "$SANITY" --csi.endpoint="unix://$DIR/csi.sock" --csi.mountdir="$DIR/kubelet/pods/sanity" \
        --csi.stagingdir="$DIR/kubelet/plugins/sanity" \
        --csi.testvolumeparameters="$DIR/parameters.yaml" --ginkgo.no-color "$@"; then
        cat "$DIR/plugin.log" >&2
        exit 1
    fi
}

run --ginkgo.focus='Identity Service'
run --ginkgo.focus='Node Service' --csi.controllerendpoint="unix://$DIR/controller.sock"
if grep -q " $DIR/kubelet" /proc/self/mountinfo; then
    echo "csi-sanity left mounts behind" >&2
    exit 1
fi
