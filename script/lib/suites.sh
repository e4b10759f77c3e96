# The suites of script/test: suite_NAME runs one, and the comment above it is its line in --list.
# Sourced, not run. Uses PRESET and GFS_RESULTS.
# shellcheck shell=bash

# The end-to-end cases of the default run: one for each main path through the product.
DEFAULT_E2E=(up manual bucket written_bucket links kill_each killed_writer delegations commands_beside_writers signals stop_with_open_files stale_listing lost_worker stored_data write_trial)

# End-to-end cases that are suites of their own, because they need a large tool or take minutes.
SEPARATE_E2E=(fsx pjdfstest web_page metrics)

# End-to-end cases that need HDFS or GooseFS's own clients, or keep all processors busy. Suites other than e2e-data have them.
HEAVY_E2E=(hdfs writes goosefs_clients hostile soak)

# Test programs whose code runs on several threads.
THREADED=(base_test rpc_test http_test kube_test raft_node_test ufs_test client_test worker_test master_test
    master_lease_test master_lock_test fuse_test)

# How many fixed seeds the suites `model` and `sim` run.
MODEL_SEEDS=4
SIM_SEEDS=150

# any_of WORD...: a regular expression that matches exactly these.
any_of() {
    local IFS='|'
    echo "^($*)\$"
}

# labelled WORD...: the same for labels and test programs, which ctest knows as LABEL/PROGRAM.
labelled() {
    local IFS='|'
    echo "(^|/)($*)(/|\$)"
}

long_cases() {
    sed '/^#/d; /^$/d' test/long-cases.txt | paste -sd '|'
}

# run_ctest OPTION...: the chosen cases of $PRESET, each once. Most cases wait more than they compute.
run_ctest() {
    local junit=$PWD/build/$PRESET/junit.xml prefix='' status=0
    [[ $PRESET != tsan && $PRESET != old-libfuse ]] || prefix=$PRESET.
    rm -f "$junit"
    isolated ctest --test-dir "build/$PRESET" -j $((JOBS * 2)) --output-on-failure --no-tests=error \
        --no-label-summary --output-junit "$junit" --test-output-truncation head "$@" |
        sed -uE '/^ +Start +[0-9]+: |Passed +[0-9]\.[0-9]+ sec$/d; /^ *[0-9]+\/[0-9]+ Test/s/ \.{4,}/ ... /' || status=$?
    python3 script/lib/report.py junit "$junit" "$prefix" >>"$GFS_RESULTS"
    return $status
}

# run_e2e CASE [TARGET...]: one case, with its output; the targets are test programs that it needs.
run_e2e() {
    build "$PRESET" programs "${@:2}"
    test/e2e/run "build/$PRESET/bin" "$1"
}

# run_model PROGRAM COUNT [SECONDS]: the seeds from 1 to COUNT, or new seeds for that long.
run_model() {
    if [ -n "${3:-}" ]; then
        "build/release/test/$1" --seconds "$3" --jobs "$JOBS"
    else
        "build/release/test/$1" --seeds "1-$2" --expect-known --jobs "$JOBS"
    fi
}

# clang-format
suite_format() {
    lint_format
}

# the sanitized programs and tests, and the release programs
suite_build() {
    build "$PRESET"
    build release programs
}

# unit tests, the simulator of Raft, and the corpora of the fuzzers
suite_unit() {
    build "$PRESET"
    run_ctest -L "$(labelled unit raft-sim)" -E "$(long_cases)" -j $((JOBS * 3))
}

# the end-to-end cases of the default run
suite_smoke() {
    build "$PRESET" programs
    run_ctest -R "$(any_of "${DEFAULT_E2E[@]/#/e2e.}")"
}

# the README's main command
suite_quickstart() {
    build release programs
    quietly isolated script/quickstart --check
}

# clang-tidy
suite_tidy() {
    build "$PRESET" gfs_generated
    lint_tidy "build/$PRESET"
}

# clang-tidy, shellcheck, ruff, mypy and eslint
suite_lint() {
    local linter
    record_command lint.tidy suite_tidy
    for linter in shell ruff mypy eslint; do
        record_command "lint.$linter" "lint_$linter"
    done
}

# the cases of test/long-cases.txt
suite_long() {
    build "$PRESET"
    run_ctest -R "$(long_cases)"
}

# tests that start real processes: Raft, the keeper, the node plugin, csi-sanity, web servers
suite_integration() {
    build "$PRESET"
    # e2e.writes starts the servers of ufs_writes_test, and runs it.
    run_ctest -LE "$(labelled unit raft-sim e2e ufs_writes_test)" -E "$(long_cases)"
}

# the end-to-end cases that are not in the default run or in a suite of their own
suite_e2e-more() {
    build "$PRESET"
    run_ctest -L '^e2e$' -E "$(any_of "${DEFAULT_E2E[@]/#/e2e.}" "${SEPARATE_E2E[@]/#/e2e.}")"
}

# the same with the release programs and many at a time, but for the heavy ones
suite_e2e-data() {
    local PRESET=release
    build release programs writers clock
    run_ctest -L '^e2e$' -j $((JOBS * 4)) \
        -E "$(any_of "${DEFAULT_E2E[@]/#/e2e.}" "${SEPARATE_E2E[@]/#/e2e.}" "${HEAVY_E2E[@]/#/e2e.}")"
}

# the threaded unit suites under ThreadSanitizer
suite_tsan() {
    local PRESET=tsan
    build tsan "${THREADED[@]}"
    # Fewer at a time: the programs are several times slower, and their timeouts are not.
    run_ctest -L "$(labelled "${THREADED[@]}")" -E "$(long_cases)" -j $((JOBS + 1))
}

# the model of the contract against real processes: fixed seeds, or new ones for GFS_MODEL_SECONDS
suite_model() {
    if [ "$(id -u)" != 0 ] || [ ! -c /dev/fuse ] || [ ! -c /dev/loop-control ]; then
        echo "skipped: needs root, /dev/fuse and loop devices"
        return 77
    fi
    build release programs real_model
    run_model real_model "$MODEL_SEEDS" "${GFS_MODEL_SECONDS:-}"
}

# the same model in the deterministic simulator: fixed seeds, or new ones for GFS_SIM_SECONDS
suite_sim() {
    local plan
    build release sim_model
    for plan in test/model/plans/*.plan; do
        record_command "sim.$(basename "$plan" .plan)" build/release/test/sim_model --plan "$plan" --no-shrink
    done
    record_command sim.seeds run_model sim_model "$SIM_SEEDS" "${GFS_SIM_SECONDS:-}"
    record_command sim.determinism build/release/test/sim_model --seeds 1-2 --check-determinism --jobs "$JOBS"
}

# fsx on two mounts while their clients are killed, for GFS_FSX_SECONDS [45]
suite_fsx() {
    GFS_FSX_SECONDS=${GFS_FSX_SECONDS:-45} run_e2e fsx
}

# libFuzzer on each parser of outside bytes, for GFS_FUZZ_SECONDS [15] each
suite_fuzz() {
    local fuzzers name
    configure fuzz
    mapfile -t fuzzers < <(sed -n 's/_replay fuzz$//p' build/fuzz/suites)
    build fuzz "${fuzzers[@]}"
    for name in "${fuzzers[@]}"; do
        mkdir -p "build/fuzz/found/$name"
        record_command "libfuzzer.$name" isolated "build/fuzz/fuzz/$name" -max_total_time="${GFS_FUZZ_SECONDS:-15}" \
            -timeout=20 -error_exitcode=1 -artifact_prefix="build/fuzz/found/$name-" -close_fd_mask=3 -verbosity=0 \
            "build/fuzz/found/$name" "test/fuzz/corpus/$name"
    done
}

# what a release is made of, from the programs of this machine
suite_release() {
    build release programs
    quietly script/release --dry-run --bin build/release/bin --output build/dist 999.0.0
}

# the chart as Helm renders it, and against deploy/manifests
suite_chart() {
    test/deploy/check.sh --render
}

# a release, installed and used in bare Debian 12 and 13, and the Dockerfile
suite_packages() {
    test/packages/run.sh
}

# as many kills as a mount has to survive, and a million entries
suite_survival() {
    build "$PRESET"
    GFS_SURVIVAL_FULL=1 run_ctest -L "$(labelled survival)"
    GFS_SURVIVAL_FULL=1 run_ctest -R '^e2e\.kill_each$'
}

# files that change under verifying readers, kills and a small cache, for GFS_SOAK_SECONDS [300]
suite_soak() {
    GFS_SOAK_SECONDS=${GFS_SOAK_SECONDS:-300} run_e2e soak soak
}

# bad input to everything that listens, for GFS_HOSTILE_SECONDS [60]
suite_hostile() {
    # The default quarantine of 256 MB would count as growth.
    ASAN_OPTIONS=$ASAN_OPTIONS:quarantine_size_mb=32 GFS_HOSTILE_SECONDS=${GFS_HOSTILE_SECONDS:-60} run_e2e hostile hostile
}

# the drivers against web servers, an S3 server and HDFS
suite_origins() {
    build "$PRESET" programs ufs_test ufs_servers_test
    run_ctest -L "$(labelled ufs_test ufs_servers_test)"
    run_ctest -R "$(any_of e2e.{bucket,hdfs,mounts,origin_trouble})"
}

# what POSIX says of names, by the crate pjdfstest
suite_pjdfstest() {
    run_e2e pjdfstest
}

# GooseFS's own clients: their tests, Lance, and the examples of the manual
suite_goosefs-clients() {
    GFS_CLIENTS_FULL=1 run_e2e goosefs_clients far
}

# the masters' page in Chromium
suite_web() {
    run_e2e web_page
}

# alerts and dashboard with a real Prometheus
suite_metrics() {
    quietly promtool check rules deploy/chart/fluid/monitoring/rules.yaml
    quietly promtool test rules test/deploy/alerts.yaml
    run_e2e metrics
}

# three real nodes: a data set from start to end, certificates, checkpoints under kills
suite_kubernetes-first() {
    test/kubernetes/run.sh --group first
}

# three real nodes: network policies, lost pods, nodes and API server
suite_kubernetes-faults() {
    test/kubernetes/run.sh --group faults
}

# three real nodes: scheduling, tenants, origins, loads, the webhook, backups
suite_kubernetes-features() {
    test/kubernetes/run.sh --group features
}

# three real nodes: too little disk, CPU, room or rights, and the drain of an only worker
suite_kubernetes-pressure() {
    test/kubernetes/run.sh --group pressure
}

# three real nodes: a restricted namespace, and each node replaced under it
suite_kubernetes-replacement() {
    test/kubernetes/run.sh --group replacement
}

# three real nodes: taking over from Fluid 1.0.8
suite_kubernetes-migrate() {
    test/kubernetes/run.sh --group migrate
}

# three real nodes: an IPv6-only cluster, then a dual-stack one
suite_kubernetes-ipv6() {
    test/kubernetes/run.sh --group ipv6
    test/kubernetes/run.sh --group dual-stack
}

# run_directory NAME [ARGUMENT...]: a suite that is a directory of test/, with the release programs.
run_directory() {
    local helpers
    configure release
    mapfile -t helpers < <(awk -v name="$1" '$2 == name {print $1}' build/release/suites)
    build release programs "${helpers[@]}"
    "test/$1/run" build/release/bin "${@:2}"
}

# stored data of each release, and the upgrade from the previous one under readers and writers
suite_upgrade() {
    run_directory upgrade
}

# survival, writes and publishing on Linux 5.10 and 6.1, in QEMU
suite_kernels() {
    build release programs writers survival_test survival_csi_test csi_conformance_test ufs_volumes_test
    test/kernels/run build/release/bin
}

# the FUSE client built with libfuse 3.14, as Ubuntu 24.04 has it: survival and writes
suite_old-libfuse() {
    local PRESET=old-libfuse libfuse
    libfuse=$(installed libfuse-3.14 old-libfuse)
    # shellcheck disable=SC2086
    PKG_CONFIG_PATH=$libfuse quietly cmake --preset release -B build/$PRESET $GFS_CMAKE_ARGS
    PKG_CONFIG_PATH=$libfuse quietly cmake --build build/$PRESET -j "$JOBS" \
        --target programs writers data_memory fuse_test fuse_hello_test survival_test
    ! ldd build/$PRESET/bin/goosefs-fuse | grep libfuse || fail "goosefs-fuse has this machine's libfuse"
    run_ctest -L "$(labelled fuse_test fuse_hello_test survival_test)" -E 'Passthrough|ABackingFileThatItsClientDiedWith'
    run_ctest -R "$(any_of e2e.{killed_writer,replaced_client})"
}

# a cross-build for arm64: unit tests under qemu-user, the Debian package and the image
suite_arm64() {
    local program programs
    mapfile -t programs < <(sed '/^#/d; /^$/d' test/arm64/programs.txt)
    configure_arm64 arm64 -DCMAKE_C_FLAGS=-O1
    quietly cmake --build build/arm64 -j "$JOBS" --target programs "${programs[@]%% *}"
    for program in "${programs[@]}"; do
        # shellcheck disable=SC2086
        record_command "arm64.${program%% *}" with_arm64 "${ISOLATE[@]}" \
            env QEMU_LD_PREFIX="$(arm64_system)" timeout 900 build/arm64/test/$program
    done
    record_command arm64.packages test/arm64/packages.sh build/arm64/bin
}

# the same operations against each real store and each profile of the strict mock
suite_stores() {
    run_directory stores
}

# a part of `stores`: MinIO, and the strictest server of each cloud's driver
suite_stores-first() {
    run_directory stores minio mock-aws gcs-strict azure-hns hub
}

# PyTorch, transformers, databases and everyday programs on a bucket and on a plain directory
suite_workloads() {
    run_directory workloads
}
