# What each suite of script/test needs beside the compiler and the libraries: `script/setup --for SUITE`
# calls needs_SUITE. Tests fetch nothing themselves. Sourced by script/setup, not run.
# shellcheck shell=bash

. script/lib/arm64.sh
. script/lib/browser.sh
. script/lib/bucket.sh
. script/lib/goosefs_clients.sh
. script/lib/lint.sh
. script/lib/pjdfstest.sh
. script/lib/writable.sh
. test/hdfs/hdfs.sh
. test/kubernetes/binaries.sh
. test/stores/tools.sh

need_go() { need_version Go 1.27 go version; }
need_rust() { need_version Rust 1.100 cargo --version; }
need_node() { need_version Node.js 26 node --version; }

# install_go_program NAME MODULE@VERSION: the program in $TOOLS/NAME.
install_go_program() {
    [ -e "$TOOLS/$1/.complete" ] || need_go
    install_once "$1" env GOBIN="$TOOLS/$1" GOTOOLCHAIN=auto CGO_ENABLED=0 go install -trimpath "$2"
}

# install_crate CRATE VERSION: the program in $TOOLS/CRATE-VERSION/bin. Not optimised, which builds several
# times faster; these tools spend their time in the kernel.
install_crate() {
    [ -e "$TOOLS/$1-$2/.complete" ] || need_rust
    install_once "$1-$2" env CARGO_PROFILE_DEV_DEBUG=0 cargo install --quiet --locked --debug \
        --root "$TOOLS/$1-$2" --version "$2" "$1"
}

# install_npm NAME PACKAGE@VERSION...: modules in $TOOLS/NAME/node_modules.
install_npm() {
    need_node
    install_once "$1" npm install --silent --no-audit --no-fund --prefix "$TOOLS/$1" "${@:2}"
}

needs_store() {
    install_go_program "versitygw-$STORE_VERSION" "github.com/versity/versitygw/cmd/versitygw@$STORE_VERSION"
}

needs_hdfs() {
    need_version Java 25 java --version
    need_version Maven 3.10 mvn --batch-mode --version
    install_hdfs
}

needs_sdk() {
    install_pip "$SDK_PYTHON" "goosefs==$SDK_VERSION"
}

needs_yaml() {
    install_pip "$YAML_PYTHON" "PyYAML==$YAML_VERSION"
}

needs_default() {
    needs_yaml
    needs_store
}

need_web_servers() {
    install_packages apache2-bin caddy lighttpd libnginx-mod-http-fancyindex
}

needs_lint() {
    install_packages clang-format clang-tidy-22 shellcheck
    install_pip "$PYTHON_LINTERS" "ruff==$RUFF_VERSION" "mypy==$MYPY_VERSION"
    install_npm "eslint-$ESLINT_VERSION" "eslint@$ESLINT_VERSION" @eslint/js@10.0.1 globals@17
}

needs_chart() {
    needs_yaml
    install_conda "$HELM_TOOL" "kubernetes-helm=$HELM_VERSION"
}

needs_format() { install_packages clang-format; }
needs_tidy() { install_packages clang-tidy-22; }
needs_stores-first() { test/stores/setup; }
needs_model() { install_conda "$MINIO" "minio-server=$MINIO_VERSION"; }
needs_fsx() { install_crate fsx "$FSX_VERSION"; }
needs_metrics() { install_packages prometheus; }

# On x86-64 clang's runtime depends on the 32-bit libc, which has to match the libc that came with libfuse.
needs_fuzz() {
    [ "$(uname -m)" != x86_64 ] || [ -z "$(missing libc6-i386)" ] || install_newer libc6-i386
    install_packages clang-22 libclang-rt-22-dev
}

needs_packages() {
    install_packages mmdebstrap buildah systemd
    install_pip "spdx-tools-$SPDX_TOOLS" "spdx-tools==$SPDX_TOOLS"
}

# Directory origins need openat2, which qemu-user has from 9.2 on. Debian 13's program is static, but its package would upgrade
# the libraries of a Debian 12.
unpack_qemu_user() (
    mkdir -p "$1/apt" && cd "$1/apt" && use_debian_suite trixie "$1/apt" && apt-get download qemu-user &&
        dpkg-deb --extract qemu-user_*.deb files && mv files/usr/bin/qemu-aarch64 .. && rm -r "$1/apt"
)

needs_arm64() {
    install_packages arch-test g++-aarch64-linux-gnu mmdebstrap
    install_once qemu-user-trixie unpack_qemu_user "$TOOLS/qemu-user-trixie"
    install_once "debian-$(arm64_release)-arm64" make_arm64_system "$TOOLS/debian-$(arm64_release)-arm64"
}

# Debian 12's library, unpacked. Only the static one is kept, so that test programs run wherever they are copied.
unpack_libfuse() (
    mkdir -p "$1" && cd "$1" && use_debian_suite bookworm "$1/apt" && apt-get download libfuse3-dev &&
        dpkg-deb --extract libfuse3-dev_3.14*.deb . && rm -r apt usr/lib/*/libfuse3.so &&
        sed "s|/usr|$1/usr|" usr/lib/*/pkgconfig/fuse3.pc >fuse3.pc
)

needs_old-libfuse() {
    install_once libfuse-3.14 unpack_libfuse "$TOOLS/libfuse-3.14"
}

needs_integration() {
    need_web_servers
    install_go_program "csi-sanity-$CSI_SANITY_VERSION" \
        "github.com/kubernetes-csi/csi-test/v5/cmd/csi-sanity@$CSI_SANITY_VERSION"
}

needs_origins() {
    need_web_servers
    needs_store
    needs_hdfs
}

needs_pjdfstest() {
    install_packages libacl1-dev
    install_crate pjdfstest "$PJDFSTEST_VERSION"
}

needs_web() {
    install_packages chromium
    install_npm "playwright-$PLAYWRIGHT_VERSION" "playwright-core@$PLAYWRIGHT_VERSION"
}

needs_e2e-data() {
    install_packages sqlite3
    install_pip "$HUB_PYTHON" "huggingface_hub==$HUB_VERSION"
}

needs_e2e-more() {
    needs_e2e-data
    needs_hdfs
    needs_sdk
}

# DLIO's own list of dependencies brings gigabytes of CUDA libraries, and a version of its tracer that has no wheel.
install_dlio() {
    micromamba create -y -q -p "$1" -c conda-forge --override-channels python=3.12 pip numpy pytorch-cpu=2.13.0 \
        'libblas=*=*openblas' mpi4py mpich rclone=1.73.3 &&
        "$1/bin/python" -m pip install --quiet tensorflow-cpu==2.22.1 hydra-core==1.3.8 pandas psutil pillow h5py &&
        "$1/bin/python" -m pip install --quiet --no-deps "dlio-benchmark==$DLIO_VERSION" pydftracer==1.0.14
}

# The part dlio of script/bench cluster.
needs_dlio() {
    [ -e "$TOOLS/$DLIO_TOOL/.complete" ] || command -v micromamba >/dev/null ||
        fail "PyTorch, MPI and rclone come from conda-forge: install micromamba, and run this again"
    install_once "$DLIO_TOOL" install_dlio "$TOOLS/$DLIO_TOOL"
}

needs_goosefs-clients() {
    install_pip "$LANCE_PYTHON" "goosefs==$SDK_VERSION" "pylance==$LANCE_VERSION"
    need_rust
    install_once "${CLIENTS_DIR##*/}" build_crates
}

# Unpacked and not installed, because Debian's package starts a registry on the machine.
unpack_registry() {
    mkdir -p "$1" && (cd "$1" && apt-get download docker-registry && dpkg-deb --extract docker-registry_*.deb .)
}

# The cluster itself, and what the cases of every CI run need.
needs_kubernetes-first() {
    install_packages "${KUBE_PACKAGES[@]}" skopeo
    install_once docker-registry unpack_registry "$TOOLS/docker-registry"
    install_conda "kubernetes-v$KUBE_PACKAGED" "kubernetes-server=$KUBE_PACKAGED" "kubernetes-client=$KUBE_PACKAGED"
    needs_chart
    needs_store
}

needs_kubernetes-faults() {
    needs_kubernetes-first
    install_packages ipset
    install_go_program "kube-router-$KUBE_ROUTER" \
        "github.com/cloudnativelabs/kube-router/v2/cmd/kube-router@$KUBE_ROUTER"
}

needs_kubernetes-replacement() {
    needs_kubernetes-first
    test/upgrade/setup
}

needs_kubernetes-ipv6() {
    needs_kubernetes-first
}

needs_kubernetes-pressure() {
    needs_kubernetes-first
}

needs_kubernetes-features() {
    needs_kubernetes-first
    needs_sdk
}

needs_kubernetes-migrate() {
    needs_kubernetes-first
    need_go
    install_once "$FLUID_TOOL" test/kubernetes/fluid/image --programs "$TOOLS/$FLUID_TOOL"
}
