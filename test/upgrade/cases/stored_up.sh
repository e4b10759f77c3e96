# Today's `goosefs up` starts the data set in the fixture $1, whose origin lacks changes.
# shellcheck shell=bash

. test/upgrade/up.sh

# What formats_test does for the other formats. The sample has the names that a later `up` or `down`
# looks for, without hashes, and the one file whose content it needs.
expect_known_format() {
    local dir=$STATE/up/data version digest
    version=$(sed -n 's/^goosefs up state //p' "$dir/FORMAT")
    digest=$(cd "$dir" && { printf '%s\n' * run/* pods/*/* | sed -E 's/\.[0-9a-f]{16}\././' && cat mounts; } | sha256sum)
    grep -qx "up-state $version ${digest:0:16}" test/upgrade/formats/digests.txt ||
        fail "digests.txt lacks 'up-state $version ${digest:0:16}': see \"Changing a format\" in test/upgrade/README.md"
}

tar -xf "$1" -C "$STATE"
echo "$LATER_BOOT" >/run/boot_id
install_programs "$BIN"
changed_tree "$STATE/expected"

expect_refusal "stopped while its origin lacked changes" goosefs down --volumes
local_tree "$STATE/local"
up_writable
expect_changes "$STATE/data"
expect "the origin to catch up" timeout 120 goosefs fs persist /
wait_for 120 "every written byte at the origin" same_tree "$STATE/expected" "$STATE/local"
expect_known_format
goosefs down

say "a state directory of a later format is neither started nor removed"
echo "goosefs up state 999" >"$STATE/up/data/FORMAT"
expect_refusal "written by a newer version" "${UP[@]}"
expect_refusal "written by a newer version" goosefs down --volumes --discard-unsaved
expect "the journals to stay" test -d "$STATE/up/data/pods/default/data-master-0"
