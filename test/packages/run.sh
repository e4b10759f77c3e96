#!/usr/bin/env bash
# A release as its users get it: its package in bare Debian systems, its image beside that of the Dockerfile, and its bill of
# materials. Release and image are of what is committed.
# Usage: test/packages/run.sh [DIR]    DIR has the files of a release; without it, one is made
set -euo pipefail
cd "$(dirname "$0")/../.."
. script/lib/common.sh
. script/lib/debian.sh


finish() {
    local status=$?
    trap - EXIT INT TERM
    rm -rf --one-file-system "$WORK"
    [ $status -eq 0 ] || say "packages: failed"
    exit $status
}

# use_package VERSION: what a user does with the package, in $WORK/bare.
use_package() {
    local root=$WORK/bare package
    package=$(ls "$DIST"/goosefs_*.deb)
    cp "$package" "$root/root/goosefs.deb"
    cp test/packages/installed.sh "$root/root/"
    say "installing $(basename "$package") on Debian $1"
    quietly in_debian "$root" apt-get update
    quietly in_debian "$root" apt-get install -y --no-install-recommends /root/goosefs.deb
    # The bare system has none of systemd's own units.
    command -v systemd-analyze >/dev/null || fail "systemd-analyze is not installed: run script/setup --for packages"
    ! systemd-analyze --root="$root" verify goosefs@hbase.service 2>&1 | grep -v 'sysinit.target not found' >&2 ||
        fail "systemd does not like the unit"
    say "using it on Debian $1"
    quietly in_debian --offline "$root" /root/installed.sh "$RELEASE" /root/goosefs.deb
}

engine() {
    buildah --root "$WORK/storage" --runroot "$WORK/storage-run" --storage-driver vfs "$@"
}

# The images that the Dockerfile names, made of $WORK/bare. They have ccache, micromamba, and this machine's trust in certificates.
make_base() {
    local container root name
    container=$(engine from scratch)
    root=$(engine mount "$container")
    cp -a "$WORK/bare/." "$root"
    quietly in_debian "$root" apt-get update
    quietly in_debian "$root" apt-get install -y --no-install-recommends ccache
    install "$(command -v micromamba)" "$root/bin/"
    install -D "${SSL_CERT_FILE:-/etc/ssl/certs/ca-certificates.crt}" "$root/usr/local/share/ca-certificates/machine.crt"
    engine commit --quiet --rm "$container" localhost/base >/dev/null
    while read -r name; do
        engine tag localhost/base "localhost/$name"
    done < <(awk '$1 == "FROM" && $2 != "scratch" { print $2 }' Dockerfile)
}

# contents DIR: names, kinds, modes and links.
contents() {
    (cd "$1" && find . -mindepth 1 -printf '%p %M %l\n' | sort)
}

image() {
    local container root layer
    say "building the Dockerfile"
    quietly engine build --isolation chroot --pull-never --volume "$(ccache --get-config cache_dir):/root/.cache/ccache" \
        --tag goosefs .
    container=$(engine from --pull-never goosefs)
    root=$(engine mount "$container")
    say "the image has $(du --summarize --apparent-size --human-readable "$root" | cut -f1)"
    expect "the program in the image" chroot "$root" goosefs version

    mkdir "$WORK/archive" "$WORK/layer"
    tar --extract --file "$DIST/goosefs-$RELEASE-image.tar" --directory "$WORK/archive"
    layer=$(find "$WORK/archive/blobs" -type f -size +1M)
    tar --extract --gzip --file "$layer" --directory "$WORK/layer"
    diff <(contents "$WORK/layer") <(contents "$root") >&2 ||
        fail "the image of the Dockerfile (>) has other files than that of the release (<)"
}

# By the tool of those who wrote the specification, and by what has to be in it.
bill() {
    local file=$DIST/goosefs-$RELEASE.spdx.json
    say "checking the bill of materials"
    python3 - "$file" "$DIST" <<'PYTHON'
import json, os, sys
bill = json.load(open(sys.argv[1]))
names = {p["SPDXID"]: p["name"] for p in bill["packages"]}
assert len(names) == len(bill["packages"]), "an id is there twice"
links = {(names.get(r["spdxElementId"]), r["relationshipType"], names[r["relatedSpdxElement"]]) for r in bill["relationships"]}
for name in os.listdir(sys.argv[2]):
    if name.endswith((".deb", ".tar", ".tgz", ".yaml")):
        assert (None, "DESCRIBES", name) in links, name + " is not in the bill"
    if name.endswith((".deb", ".tar")):
        assert (name, "CONTAINS", "goosefs") in links, name + " has no program"
    if name.endswith(".tar"):
        for package in "libc6", "bash", "ca-certificates", "libjansson4":
            assert (name, "CONTAINS", package) in links, name + " lacks " + package
for package in "glibc", "fuse3":
    assert ("goosefs", "STATIC_LINK", package) in links, package + " is linked statically"
PYTHON
    tools=$(installed "spdx-tools-$SPDX_TOOLS" packages)
    "$tools/bin/pyspdxtools" --infile "$file" >&2
}

expect() {
    local what=$1
    shift
    "$@" >&2 || fail "expected: $what"
}

main() {
    local version
    [ "$(id -u)" = 0 ] && [ -c /dev/fuse ] || fail "packages need root and /dev/fuse"
    [ -n "$(debian_archive)" ] || fail "the apt sources have no archive of Debian"
    script/setup --for packages
    WORK=$(mktemp -d /tmp/packages-XXXXXX)
    export TMPDIR=$WORK
    trap finish EXIT
    trap 'exit 130' INT TERM
    DIST=${1:-$WORK/dist}
    if [ $# -eq 0 ]; then
        say "making a release that is not one"
        script/release --dry-run --output "$DIST" 999.0.0 >/dev/null
    fi
    DIST=$(cd "$DIST" && pwd)
    RELEASE=$(basename "$DIST"/goosefs-*-image.tar -image.tar)
    RELEASE=${RELEASE#goosefs-}

    bill
    for version in 12 13; do
        rm -rf --one-file-system "$WORK/bare"
        make_debian "$version" "$WORK/bare"
        [ "$version" != 13 ] || make_base
        use_package "$version"
    done
    image
    say "package, image and bill of materials of $RELEASE are right"
}

main "$@"
