# What the fixtures hold. The same functions change a mount when a fixture is written, and a plain
# directory when it is opened, so a function must not change once a fixture was written with it.
# Sourced, not run.
# shellcheck shell=bash

ORIGIN_DATE=2024-07-14T09:26:53Z

# pattern SEED BYTES: has a period of 2,049 bytes, so it compresses well and still shows a wrong offset.
pattern() {
    { yes "$(noise "$1" 1536 | base64 -w0)" || true; } | head -c "$2"
}

# web_tree DIR: the read-only origin. All but `cold` is cached; `late/` is listed after the snapshot.
web_tree() {
    mkdir -p "$1"/{early/deep,late}
    : >"$1/early/empty"
    pattern 1 1 >"$1/early/one byte"
    pattern 2 4097 >"$1/early/deep/$(printf 'r\303\251sum\303\251.txt')"
    pattern 3 $((4 << 20 | 12345)) >"$1/early/two-blocks"
    pattern 4 70000 >"$1/late/small"
    pattern 5 $((1 << 20 | 1)) >"$1/late/extent"
    pattern 6 3000 >"$1/cold"
    find "$1" -exec touch -d "$ORIGIN_DATE" {} +
}

# local_tree DIR: the writable origin before any change.
local_tree() {
    mkdir -p "$1/old"
    pattern 10 5000 >"$1/old/kept"
    pattern 11 6000 >"$1/old/renamed"
    pattern 12 7000 >"$1/old/removed"
    pattern 13 8000 >"$1/old/appended"
    find "$1" -exec touch -d "$ORIGIN_DATE" {} +
}

# Changes that the origin lacks, in two parts: before and after the masters' snapshot.
early_changes() {
    mkdir -p "$1/new/empty"
    pattern 20 100 >"$1/new/small"
    pattern 21 $((2 << 20 | 7)) >"$1/new/large"
    : >"$1/new/nothing"
    ln -s ../old/kept "$1/new/link"
    mv "$1/old/renamed" "$1/new/moved"
    chmod 600 "$1/new/small"
    touch -d 2025-01-02T03:04:05.123456789Z "$1/new/small"
    set_tag "$1/new/large"
}

late_changes() {
    rm "$1/old/removed"
    pattern 22 900 >>"$1/old/appended"
    pattern 23 3000 >"$1/new/draft"
    mv "$1/new/draft" "$1/new/final"
    truncate -s 50000 "$1/new/final"
    chown 1000:100 "$1/new/final"
}

set_tag() {
    python3 -c 'import os, sys; os.setxattr(sys.argv[1], "user.tag", b"kept")' "$1"
}

has_tag() {
    python3 -c 'import os, sys; sys.exit(os.getxattr(sys.argv[1], "user.tag") != b"kept")' "$1"
}

# changed_tree DIR: the writable origin with all changes.
changed_tree() {
    local_tree "$1"
    early_changes "$1"
    late_changes "$1"
}

same_tree() {
    diff -r --no-dereference "$1" "$2"
}

# expect_changes DIR: the mounted directory has all changes, with what only the masters keep.
expect_changes() {
    expect "every written byte" same_tree "$STATE/expected" "$1"
    expect "mode and date" test "$(stat -c '%a %.9Y' "$1/new/small")" = "600 1735787045.123456789"
    expect "the owner" test "$(stat -c %u:%g "$1/new/final")" = 1000:100
    expect "the extended attribute" has_tag "$1/new/large"
}

# expect_upload: the origin, which was away, comes back as it was and gets all changes.
expect_upload() {
    local_tree "$STATE/local.new"
    mv "$STATE/local.new" "$STATE/local"
    expect "the origin to catch up" timeout 120 goosefs fs persist "$1"
    wait_for 120 "every written byte at the origin" same_tree "$STATE/expected" "$STATE/local"
}
