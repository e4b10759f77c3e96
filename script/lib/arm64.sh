# Building arm64 programs on x86-64, and running them with qemu-user. Sourced after debian.sh, not run.
# shellcheck shell=bash

# arm64_release: the Debian release whose C library the cross-compiler has.
arm64_release() {
    if dpkg --compare-versions "$(dpkg-query -W -f='${Version}' libc6-dev-arm64-cross)" lt 2.37; then echo 12; else echo 13; fi
}

# arm64_system: the directory of a bare Debian for arm64, which programs are linked against and packed in.
arm64_system() {
    installed "debian-$(arm64_release)-arm64" arm64
}

# arm64_emulator: the path of qemu-user.
arm64_emulator() {
    echo "$(installed qemu-user-trixie arm64)/qemu-aarch64"
}

# make_arm64_system DIR: takes minutes, since its packages are configured under emulation.
make_arm64_system() {
    local packages link target
    packages=$({ grep -E '^(lib|zlib)' deploy/image/packages-build; cat deploy/image/packages-run; echo dpkg-dev; } | paste -sd,)
    with_arm64 mmdebstrap --mode=root --architectures=arm64 --variant=minbase --dpkgopt=force-unsafe-io \
        --include="$packages" "${DEBIAN_SUITES[$(arm64_release)]}" "$1" "$(debian_archive)" || return
    # The linker would follow absolute links into this machine's own libraries.
    find "$1/usr/lib" -lname '/*' -printf '%p %l\n' | while read -r link target; do
        ln -sfnr "$1$target" "$link"
    done
}

# configure_arm64 NAME CMAKE_OPTION...: build/NAME, once.
configure_arm64() {
    local system
    system=$(arm64_system)
    # shellcheck disable=SC2086
    [ -f "build/$1/build.ninja" ] ||
        quietly cmake -G Ninja -B "build/$1" --toolchain cmake/arm64.cmake "-DCMAKE_SYSROOT=$system" \
            "-DCMAKE_CROSSCOMPILING_EMULATOR=$(arm64_emulator);-L;$system" ${GFS_CMAKE_ARGS:-} "${@:2}"
}

# with_arm64 COMMAND...: runs a command that may execute arm64 programs. If the machine cannot execute them, qemu-user is
# registered in a user namespace of the command's own, which needs root and Linux 6.7.
with_arm64() {
    local pid
    # The ELF header of an arm64 executable or shared object, and the bits of it that count.
    local magic='\x7fELF\x02\x01\x01\x00\x00\x00\x00\x00\x00\x00\x00\x00\x02\x00\xb7\x00'
    local mask='\xff\xff\xff\xff\xff\xff\xff\x00\xff\xff\xff\xff\xff\xff\xff\xff\xfe\xff\xff\xff'
    if arch-test arm64 >/dev/null; then
        "$@"
        return
    fi
    # The new namespace gets this one's users from outside, and its capabilities with the next exec.
    # shellcheck disable=SC2016
    unshare --user bash -c 'until grep -q . /proc/self/gid_map; do sleep 0.01; done; exec "$@"' with_arm64 \
        unshare --mount --pid --mount-proc --kill-child bash -euc '
        mount -t binfmt_misc binfmt_misc /proc/sys/fs/binfmt_misc
        printf %s "$1" >/proc/sys/fs/binfmt_misc/register
        "${@:2}"; exit' with_arm64 ":qemu-aarch64:M::$magic:$mask:$(arm64_emulator):OPF" "$@" &
    pid=$!
    wait_for 30 "a user namespace" has_own_users "$pid"
    echo "0 0 65536" >"/proc/$pid/uid_map"
    echo "0 0 65536" >"/proc/$pid/gid_map"
    wait "$pid"
}

has_own_users() {
    [ "$(readlink "/proc/$1/ns/user")" != "$(readlink /proc/self/ns/user)" ]
}

# in_arm64 SCRIPT: as root of the arm64 system.
in_arm64() {
    local system
    system=$(arm64_system)
    with_arm64 bash -euc '. script/lib/debian.sh; in_debian "$@"' in_arm64 "$system" bash -euc "$1"
}
