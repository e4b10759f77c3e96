# The releases so far and their programs. Sourced after script/lib/common.sh, not run.
# shellcheck shell=bash

# Git revisions, oldest first.
RELEASES=(119fcce4 c1dc7b61 2589b2b0)
# shellcheck disable=SC2034 # for the scripts that source this
PREVIOUS_RELEASE=${RELEASES[-1]}

# build_release REVISION DIR: builds that revision's programs into DIR/bin, and keeps nothing else.
build_release() {
    local tree=$2/tree
    git cat-file -e "$1^{commit}" || {
        echo "release $1 is not in this clone: run git fetch --unshallow --tags"
        return 1
    }
    mkdir -p "$tree" "$2/bin" &&
        git archive "$1" | tar -x -C "$tree" &&
        (cd "$tree" && cmake --preset release && cmake --build --preset release -j "$JOBS" --target programs) &&
        install -s -t "$2/bin" "$tree"/build/release/bin/* &&
        rm -rf "$tree"
}

install_release() {
    install_once "release-$1" build_release "$1" "$TOOLS/release-$1"
}

# release_programs REVISION: prints the directory of the programs that test/upgrade/setup has built.
release_programs() {
    local dir
    dir=$(installed "release-$1" upgrade) && echo "$dir/bin"
}

# can_write REVISION: writable mounts, backups and `goosefs up` came after the first release.
can_write() {
    [ "$1" != "${RELEASES[0]}" ]
}
