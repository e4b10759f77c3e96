# The workloads that are command-line programs: write_NAME DIR fills a directory, and read_NAME DIR prints what must be
# the same everywhere. Sourced by compare.sh, not run. Uses STATE and PYTHON.
# shellcheck shell=bash

export GIT_{AUTHOR,COMMITTER}_NAME=test GIT_{AUTHOR,COMMITTER}_EMAIL=test@example.com
export GIT_{AUTHOR,COMMITTER}_DATE=2024-01-01T00:00:00Z GIT_CONFIG_NOSYSTEM=1

# sample_tree: prints the path of a tree with sources, links, modes, owners and an empty directory.
sample_tree() {
    local tree=$STATE/sample
    if [ ! -d "$tree" ]; then
        mkdir -p "$tree/empty"
        cp -r lib/base lib/kube "$tree"
        install -m 755 script/test "$tree/a program"
        install -m 600 -o 1000 -g 1000 README.md "$tree/private"
        ln -s base/str.c "$tree/link"
        ln "$tree/base/buf.c" "$tree/second name"
        find "$tree" -exec touch -h -d '2024-07-14 09:26:53 UTC' {} +
    fi
    echo "$tree"
}

# describe_tree DIR: without link counts, which a bucket does not keep.
describe_tree() (
    cd "$1" || return
    find . -mindepth 1 -printf '%y %m %U:%G %p %l\n' -type f -printf '%p %s %Ts\n' | sort
    find . -type f -exec sha256sum {} + | sort
)

# A clone from a directory of the same file system consists of hard links.
write_git() {
    git init -q -b main "$1/checkout"
    cp -r "$(sample_tree)/." "$1/checkout"
    git -C "$1/checkout" add .
    git -C "$1/checkout" commit -qm first
    git -C "$1/checkout" gc -q
    git -C "$1/checkout" checkout -qb change
    git -C "$1/checkout" mv kube moved
    echo more >>"$1/checkout/base/str.c"
    git -C "$1/checkout" commit -qam second
    git -C "$1/checkout" checkout -q main
    git -C "$1/checkout" merge -q --no-ff -m third change
    git clone -q "$1/checkout" "$1/clone"
    [ -n "$(find "$1/clone/.git/objects" -type f -links 2)" ] || fail "the clone has no hard links"
}

read_git() {
    local repository
    for repository in "$1"/{checkout,clone}; do
        git -C "$repository" fsck --strict
        git -C "$repository" log --format='%H %s'
        git -C "$repository" status --short
    done
}

write_rsync() {
    rsync -aH "$(sample_tree)/" "$1/copy"
    echo stale >"$1/copy/base/str.c"
    echo extra >"$1/copy/extra"
    rsync -aH --delete --inplace --no-whole-file "$(sample_tree)/" "$1/copy"
}

read_rsync() {
    rsync -anic --delete "$(sample_tree)/" "$1/copy"
    describe_tree "$1/copy"
}

write_tar() {
    tar -czf "$1/tree.tar.gz" -C "$(sample_tree)" .
    mkdir "$1/unpacked"
    tar -xf "$1/tree.tar.gz" -C "$1/unpacked"
}

read_tar() {
    describe_tree "$1/unpacked"
    tar -c --hard-dereference --sort=name -C "$1/unpacked" . | tar -tv
}

# venv installs pip, and pip then installs, replaces and byte-compiles a copy of itself.
write_venv() {
    "$PYTHON" -m venv "$1/env"
    "$1/env/bin/pip" install --quiet --no-index --force-reinstall "${PYTHON%/bin/*}"/lib/python3.12/ensurepip/_bundled/pip-*.whl
}

read_venv() {
    "$1/env/bin/python" -m pip list --no-index --format freeze
    "$1/env/bin/python" -m pip check
    find "$1/env/bin" -mindepth 1 -printf '%y %m %f %l\n' | sort
    (cd "$1/env" && find lib -name '*.py' -exec sha256sum {} + | sort)
}
