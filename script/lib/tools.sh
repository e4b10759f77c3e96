# Programs that tests need and Debian does not have, installed once below ~/.cache/goosefs.
# Sourced by common.sh, not run. script/setup calls the install_* functions; tests only use the paths.
# shellcheck shell=bash

TOOLS=${XDG_CACHE_HOME:-$HOME/.cache}/goosefs

# install_once NAME COMMAND...: unless $TOOLS/NAME is complete, runs COMMAND to fill that directory.
# NAME holds the version, so that another version is installed beside it.
install_once() {
    local dir=$TOOLS/$1
    [ ! -e "$dir/.complete" ] || return 0
    mkdir -p "$TOOLS"
    (
        flock 9
        [ ! -e "$dir/.complete" ] || exit 0
        say "installing $1 (once, to $dir)"
        rm -rf "$dir"
        quietly "${@:2}" 9>&-
        : >"$dir/.complete"
    ) 9>"$dir.lock"
}

# install_conda NAME PACKAGE=VERSION...: programs of conda-forge in $TOOLS/NAME/bin.
install_conda() {
    [ -e "$TOOLS/$1/.complete" ] || command -v micromamba >/dev/null ||
        fail "$1 comes from conda-forge: install micromamba, and run this again"
    install_once "$1" micromamba create -y -q -p "$TOOLS/$1" -c conda-forge --override-channels "${@:2}"
}

make_venv() {
    python3 -m venv "$1" && "$1/bin/pip" install --quiet "${@:2}"
}

# install_pip NAME PACKAGE==VERSION...: a virtual environment in $TOOLS/NAME.
install_pip() {
    install_once "$1" make_venv "$TOOLS/$1" "${@:2}"
}

# installed NAME SUITE: prints the directory of a tool, or fails and says what installs it.
installed() {
    [ -e "$TOOLS/$1/.complete" ] || fail "$1 is not installed: run script/setup --for $2"
    echo "$TOOLS/$1"
}

# Versions of the tools that have no file of their own in this directory.
# shellcheck disable=SC2034
{
    CSI_SANITY_VERSION=v5.5.0
    DLIO_VERSION=2.0.0
    DLIO_TOOL=dlio-$DLIO_VERSION
    HELM_VERSION=3.19
    HELM_TOOL=helm-$HELM_VERSION
    HUB_VERSION=2.10.0
    HUB_PYTHON=huggingface-hub-$HUB_VERSION
    SPDX_TOOLS=0.8.5
    YAML_VERSION=6.0.5
    YAML_PYTHON=pyyaml-$YAML_VERSION
}
