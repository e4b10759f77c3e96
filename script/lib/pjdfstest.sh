# The crate pjdfstest, which tests what POSIX says of names: built once and kept outside the tree. Sourced, not run.
# shellcheck shell=bash

PJDFSTEST_VERSION=0.2.2

# pjdfstest_program: its path.
pjdfstest_program() {
    local dir
    dir=$(installed "pjdfstest-$PJDFSTEST_VERSION" pjdfstest) && echo "$dir/bin/pjdfstest"
}
