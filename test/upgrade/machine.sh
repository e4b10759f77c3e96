# The machine of one case: namespaces of its own, so that addresses, paths, host name and boot id are
# the same wherever a fixture is written or opened, and no process outlives the case.
# Sourced, not run. Sets STATE.
# shellcheck shell=bash

. script/lib/namespaces.sh

STATE=/run/goosefs
FIRST_BOOT=00000000-0000-4000-8000-000000000001
# shellcheck disable=SC2034 # for the cases
LATER_BOOT=00000000-0000-4000-8000-000000000002

# in_namespaces SECONDS COMMAND...: runs the command as process 1 of new namespaces.
in_namespaces() {
    if [ "$(id -u)" != 0 ] || [ ! -c /dev/fuse ]; then
        echo "skipped: needs root and /dev/fuse"
        return 77
    fi
    confined "$1" --uts "${@:2}"
}

# enter_machine DIR: the first step of such a command. DIR appears at STATE.
enter_machine() {
    [ $$ = 1 ] || fail "not in namespaces of its own"
    ip link set lo up
    echo node >/proc/sys/kernel/hostname
    chmod 755 "$1"
    mkdir -p "$1"/{bin,log}
    mount -t tmpfs tmpfs /run
    mkdir "$STATE"
    mount --bind "$1" "$STATE"
    echo "$FIRST_BOOT" >/run/boot_id
    mount --bind /run/boot_id /proc/sys/kernel/random/boot_id
    umask 022
    unset "${!GOOSEFS_@}"
    export PATH=$STATE/bin:$PATH no_proxy='*' LC_ALL=C
}

# install_programs DIR [NAME...]: as a package manager does it, under processes that go on running.
# Without names: all. The FUSE client is copied, because its user may have no access to DIR.
install_programs() {
    local from=$1 name
    shift
    [ $# -gt 0 ] || set -- "$from"/*
    for name in "${@##*/}"; do
        if [ "$name" = goosefs-fuse ]; then
            cp "$from/$name" "$STATE/bin/.new"
        else
            ln -s "$from/$name" "$STATE/bin/.new"
        fi
        mv -f "$STATE/bin/.new" "$STATE/bin/$name"
    done
}

# runs_installed PID NAME: whether the process runs the program that is installed now.
runs_installed() {
    [ "/proc/$1/exe" -ef "$STATE/bin/$2" ]
}

# expect WHAT COMMAND...: the command must succeed.
expect() {
    "${@:2}" || fail "expected: $1"
}

# expect_refusal TEXT COMMAND...: the command must fail, without a crash, and print the text.
expect_refusal() {
    local status=0
    "${@:2}" >"$STATE/refusal" 2>&1 &
    wait_for 60 "a refusal of ${*:2}" has_ended $!
    wait $! || status=$?
    if [ $status -eq 0 ] || [ $status -ge 126 ] || ! grep -qF -- "$1" "$STATE/refusal"; then
        cat "$STATE/refusal" >&2
        fail "expected a refusal with '$1', got status $status: ${*:2}"
    fi
}

has_ended() {
    ! grep -qs '^State:[[:space:]]*[^Z[:space:]]' "/proc/$1/status"
}
