# Bare Debian systems in directories, what is run in them, and what dpkg knows of a program. Sourced, not run.
# shellcheck shell=bash

declare -A DEBIAN_SUITES=([12]=bookworm [13]=trixie)
LINKED=/usr/local/share/doc # origin and licence of libraries that add_fuse has built
EMBEDDED=goosefs/master/web/page/uplot.js # in this tree; begins with its licence

# debian_archive: the one that this machine takes its packages from. apt knows it once it has read its lists.
debian_archive() {
    local archive
    archive=$(find_archive)
    if [ -z "$archive" ]; then
        quietly apt-get update
        archive=$(find_archive)
    fi
    echo "$archive"
}

find_archive() {
    apt-get indextargets --format '$(REPO_URI) $(RELEASE)' 'Created-By: Packages' |
        awk -v suites="${DEBIAN_SUITES[*]}" 'index(" " suites " ", " " $2 " ") && !found++ { print $1 }'
}

# use_debian_suite SUITE DIR: from now on this shell's apt knows only that release, with its state in DIR. For downloads.
use_debian_suite() {
    local archive
    archive=$(debian_archive)
    [ -n "$archive" ] || fail "no archive of Debian in the apt sources"
    mkdir -p "$2/lists/partial"
    echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $archive $1 main" >"$2/sources.list"
    cat >"$2/apt.conf" <<TEXT
Dir::Etc { SourceList "$2/sources.list"; SourceParts "-"; PreferencesParts "-"; };
Dir::State { Lists "$2/lists"; status "/dev/null"; };
Dir::Cache "$2";
TEXT
    export APT_CONFIG=$2/apt.conf
    apt-get update --error-on=any
}

# make_debian VERSION DIR [PACKAGE...]: as small as Debian can be, with these packages.
make_debian() {
    local archive include
    archive=$(debian_archive)
    [ -n "$archive" ] || fail "no archive of Debian in the apt sources"
    include=$(IFS=, && echo "${*:3}")
    say "making a bare Debian $1"
    quietly mmdebstrap --variant=minbase --dpkgopt=force-unsafe-io ${include:+"--include=$include"} \
        "${DEBIAN_SUITES[$1]}" "$2" "$archive"
}

# in_debian [--offline] DIR COMMAND...: as root of the system in DIR. What it mounts and starts ends with it. The compiler's
# cache is this machine's, if the system has ccache.
in_debian() {
    local net=() cache
    if [ "$1" = --offline ]; then
        net=(--net)
        shift
    fi
    cache=$(ccache --get-config cache_dir 2>/dev/null || true)
    # shellcheck disable=SC2016
    unshare --mount --pid --ipc --uts --fork --kill-child "${net[@]}" bash -euc '
        cache=$1
        mount --bind "$2" "$2"
        cd "$2"
        mount -t proc proc proc
        mount --rbind /dev dev
        mount -t tmpfs tmpfs run
        if [ -d "$cache" ] && [ -e usr/bin/ccache ]; then
            mkdir -p root/.cache/ccache
            mount --bind "$cache" root/.cache/ccache
        fi
        [ -z "$3" ] || ip link set lo up
        pivot_root . mnt
        umount -l /mnt
        cd /
        unset TMPDIR
        export HOME=/root PATH=/usr/sbin:/usr/bin:/sbin:/bin LC_ALL=C.UTF-8 DEBIAN_FRONTEND=noninteractive
        exec "${@:4}"' in_debian "$cache" "$1" "${net[*]}" "${@:2}"
}

# copy_tree DIR: this tree's files, without those that git ignores.
copy_tree() {
    git ls-files -z --cached --others --exclude-standard |
        tar --create --null --files-from=- --ignore-failed-read | tar --extract --directory "$1"
}

# build_in_debian VERSION OUTPUT COMMAND: in a copy of this tree, in a bare Debian that has what building needs. The command can
# use the functions here. What it writes to dist comes to OUTPUT.
build_in_debian() {
    local root=$WORK/debian-$1 toolchain=$TOOLS/toolchain-gcc-16
    [ "$(id -u)" = 0 ] || fail "only root can make a bare Debian"
    script/setup mmdebstrap
    # shellcheck disable=SC2046
    make_debian "$1" "$root" ccache $(sort -u deploy/image/packages-*)
    install_once "${toolchain##*/}" script/toolchain "$toolchain"
    mkdir -p "$root/src/dist" "$root$TOOLS"
    cp -a "$toolchain" "$root$TOOLS" # its path is in its files
    copy_tree "$root/src"
    say "building for Debian $1"
    in_debian "$root" bash -euc "PATH=${toolchain@Q}/bin:\$PATH; cd /src; . script/lib/common.sh; . script/lib/debian.sh; $3"
    cp "$root"/src/dist/* "$2"
    rm -rf --one-file-system "$root"
}

# add_fuse: libfuse of Debian 13 as a static library, for programs that are built on Debian 12 and run on both.
add_fuse() {
    say "building libfuse"
    echo "deb-src $(debian_archive) ${DEBIAN_SUITES[13]} main" >/etc/apt/sources.list.d/source.list
    quietly apt-get update
    quietly apt-get install -y --no-install-recommends meson
    (
        cd "$(mktemp -d)"
        quietly apt-get source fuse3
        cd fuse3-*/
        quietly meson setup build --prefix=/usr/local --default-library=static -Dutils=false -Dexamples=false -Dtests=false
        quietly meson install -C build
        install -D --mode=644 --target-directory="$LINKED/fuse3" debian/copyright
        echo "fuse3 (= $(dpkg-parsechangelog --show-field Version))" >"$LINKED/fuse3/source"
    )
}

# parts PROGRAM...: what they have of others' sources, as fields of dpkg's data.
parts() {
    local program
    {
        cat "$LINKED"/*/source 2>/dev/null || true
        for program in "$@"; do
            readelf --program-headers --wide "$program" | grep -q INTERP ||
                dpkg-query --show --showformat '${source:Package} (= ${source:Version})\n' libc6-dev
        done
    } | sort -u | paste -sd, | sed '/./!d; s/,/, /g; s/^/Static-Built-Using: /'
    if [ -e "$EMBEDDED" ]; then
        sed -n 's/.*uPlot (v\([0-9.]*\)).*/Embeds: uplot (= \1)/p' "$EMBEDDED"
    fi
}

# licences: of these parts.
licences() {
    cat /usr/share/doc/libc6-dev/copyright
    cat "$LINKED"/*/copyright 2>/dev/null || true
    if [ -e "$EMBEDDED" ]; then
        printf '\nuPlot\n\n'
        sed '1d; /\*\//q' "$EMBEDDED"
    fi
}
