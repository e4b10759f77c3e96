#!/usr/bin/env bash
# What script/cross makes is for arm64, and its programs run: from the package, and from the image with nothing else.
#
#   test/arm64/packages.sh BIN_DIR
set -euo pipefail
cd "$(dirname "$0")/../.."
. script/lib/common.sh
. script/lib/debian.sh
. script/lib/arm64.sh

WORK=$(mktemp -d)
trap 'rm -rf "$WORK"' EXIT
VERSION=$(project_version)
script/cross --bin "$1" --output "$WORK"

# blob DIGEST: its path in the unpacked image.
blob() {
    echo "$WORK/layout/blobs/${1/://}"
}

# field FILE EXPRESSION: of a JSON file, as Python subscripts.
field() {
    python3 -c "import json, sys; print(json.load(sys.stdin)$2)" <"$1"
}

package=$WORK/goosefs_${VERSION}_arm64.deb
[ "$(dpkg-deb --field "$package" Architecture)" = arm64 ] || fail "the package is not for arm64"
dpkg-deb --extract "$package" "$WORK/package"
[ "$("$(arm64_emulator)" -L "$(arm64_system)" "$WORK/package/usr/bin/goosefs" version)" = "$VERSION" ] ||
    fail "the package's goosefs does not run"

mkdir "$WORK/layout" "$WORK/root"
tar --extract --file "$WORK/goosefs-$VERSION-arm64-image.tar" --directory "$WORK/layout"
manifest=$(blob "$(field "$WORK/layout/index.json" '["manifests"][0]["digest"]')")
[ "$(field "$(blob "$(field "$manifest" '["config"]["digest"]')")" '["architecture"]')" = arm64 ] || fail "the image is not for arm64"
tar --extract --file "$(blob "$(field "$manifest" '["layers"][0]["digest"]')")" --directory "$WORK/root"
while read -r program; do
    with_arm64 chroot "$WORK/root" /bin/bash -c "/usr/local/bin/$program --help" >/dev/null || fail "the image's $program does not run"
done <deploy/image/programs
