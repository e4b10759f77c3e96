# Runs the workloads and compares their results. The first process of the namespaces that `run` made, so every server
# ends when this does.
#
#   compare.sh [WORKLOAD...]
# shellcheck shell=bash
set -euo pipefail
. script/lib/common.sh
. script/lib/node.sh
. script/lib/results.sh
. script/lib/writable.sh
. test/workloads/tools.sh
. test/workloads/programs.sh

ENDPOINT=http://127.0.0.1:9000
HUB=http://127.0.0.1:9100
KEY=workloads-key
SECRET=workloads-secret
FRAMEWORK_WORKLOADS=(torch distributed training hub tensorboard arrow duckdb sqlite h5py)
PROGRAM_WORKLOADS=(git rsync tar venv)

PYTHON=$(installed "$FRAMEWORKS" workloads)/bin/python
MODEL_DIR=$(installed "$MODEL_FILES" workloads)
# One thread, so that floating-point results repeat to the bit.
export MODEL MODEL_DIR OMP_NUM_THREADS=1 OPENBLAS_NUM_THREADS=1 GLOO_SOCKET_IFNAME=lo
export HF_HUB_DISABLE_TELEMETRY=1 HF_HUB_DISABLE_PROGRESS_BARS=1 HF_HUB_DISABLE_XET=1

expect() {
    "${@:2}" || fail "expected: $1"
}

start_minio() {
    local tool
    tool=$(installed "$MINIO" workloads)
    mkdir -p "$STATE/minio/workloads"
    MINIO_ROOT_USER=$KEY MINIO_ROOT_PASSWORD=$SECRET MINIO_UPDATE=off MINIO_BROWSER=off \
        "$tool/bin/minio" server --quiet --address "${ENDPOINT#*//}" "$STATE/minio" >"$STATE/minio.txt" 2>&1 &
    wait_for 120 "MinIO" curl -fsS -m 5 "$ENDPOINT/minio/health/cluster"
}

start_cluster() {
    quietly start_writable --option "fs.s3a.endpoint=$ENDPOINT" --option "fs.s3a.access.key=$KEY" \
        --option "fs.s3a.secret.key=$SECRET" s3://workloads/
}

# step write|read WORKLOAD DIR [OTHER_DIR]: OTHER_DIR is the same directory as another machine sees it.
step() {
    if declare -F "$1_$2" >/dev/null; then
        "$1_$2" "${@:3}"
    else
        timeout 600 "$PYTHON" -B test/workloads/frameworks.py "$@"
    fi
}

# same_as_plain WORKLOAD MOUNT
same_as_plain() {
    step read "$1" "$STATE/$2/$1" >"$STATE/results/$1.$2"
    diff -u "$STATE/results/$1".{plain,"$2"}
}

on_plain_directory() {
    mkdir "$STATE/plain/$1"
    step write "$1" "$STATE/plain/$1" "$STATE/plain/$1"
    step read "$1" "$STATE/plain/$1" >"$STATE/results/$1.plain"
    [ -s "$STATE/results/$1.plain" ] || fail "$1 has no result to compare"
}

on_mounts() {
    mkdir "$STATE/first/$1"
    step write "$1" "$STATE/first/$1" "$STATE/second/$1"
    same_as_plain "$1" second
}

# Without --discard-unsaved, `down` first waits for the write-back.
replace_cluster() {
    goosefs down --volumes
    start_cluster
}

on_bucket() {
    local name
    start_minio
    start_cluster
    for name in "$@"; do
        record_command "workloads/$name/plain" on_plain_directory "$name"
        record_command "workloads/$name/mounts" on_mounts "$name"
    done
    record_command workloads/replace-cluster replace_cluster
    for name in "$@"; do
        record_command "workloads/$name/from-bucket" same_as_plain "$name" first
    done
}

# The manual's command, with HF_ENDPOINT at a stand-in that serves the downloaded model.
model_from_hub() {
    "$PYTHON" -B test/stores/services/hub/server.py --port "${HUB##*:}" --repository "$MODEL=$MODEL_DIR" \
        >"$STATE/hub.txt" 2>&1 &
    wait_for 120 "the hub" curl -fsS -m 5 "$HUB/api/models/$MODEL"
    HF_ENDPOINT=$HUB quietly goosefs up --detach "hf://$MODEL" "$STATE/model"
    step read model "$MODEL_DIR" >"$STATE/results/model.plain"
    [ -s "$STATE/results/model.plain" ] || fail "the model has no result to compare"
    step read model "$STATE/model" | diff -u "$STATE/results/model.plain" -
    wait_for 300 "the checksum of the weights" \
        grep -rq --include='*.log' "matches its origin's checksum.*model.safetensors" "$STATE/node/model"
    goosefs down --volumes model
}

[ $# -gt 0 ] || set -- model "${FRAMEWORK_WORKLOADS[@]}" "${PROGRAM_WORKLOADS[@]}"
ip link set lo up
use_binaries "$BIN"
mkdir "$STATE"/{plain,results}

written=()
for name in "$@"; do
    if [ "$name" = model ]; then
        record_command workloads/model/from-hub model_from_hub
    else
        written+=("$name")
    fi
done
[ ${#written[@]} -eq 0 ] || on_bucket "${written[@]}"
[ "$FAILED_CASES" -eq 0 ]
