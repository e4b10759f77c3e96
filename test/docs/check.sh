#!/usr/bin/env bash
# Whether what the documents name in backquotes is in the tree.
# Usage: test/docs/check.sh [DOCUMENT...]    default: the documents at the top, in docs/ and each README
#
#   `dir/file.c`                      a file: below the top, the document's directory, or an include directory
#   `gfs_...`, `gfsi_...`, `raft_...` a name of ours, which some source has
#   `name` (`file.c`), | `file.c` | `name` |    a function that this file has
#
# And whether the table of components in docs/internals/architecture.md has the arrows of the CMake files.
set -euo pipefail
cd "$(dirname "$0")/../.."

FAILED=0
FILES=$(git ls-files --cached --others --exclude-standard)
NAMES=$(git grep -hoE --untracked '\b(gfs|gfsi|raft)_[a-z0-9_]+' -- '*.c' '*.h' '*.cc' '*.cmake' '*CMakeLists.txt' | sort -u)

bad() {
    echo "FAILED  $1 names $2" >&2
    FAILED=1
}

declare -A PATHS # by base name, one a line
while read -r path; do
    PATHS[${path##*/}]+=$path$'\n'
done <<<"$FILES"

# found DOCUMENT FILE: sets FOUND to the nearest paths that the document may mean; fails when there is none.
found() {
    local dir=. path exact=() below=() elsewhere=()
    [[ $1 != */* ]] || dir=${1%/*}
    for path in ${PATHS[${2##*/}]:-}; do
        case $path in
        "$2" | "$dir/$2") exact+=("$path") ;;
        *"$dir"/*/"$2") below+=("$path") ;;
        */"$2") elsewhere+=("$path") ;;
        esac
    done
    FOUND=("${exact[@]}")
    [ ${#FOUND[@]} -gt 0 ] || FOUND=("${below[@]}")
    [ ${#FOUND[@]} -gt 0 ] || FOUND=("${elsewhere[@]}")
    [ ${#FOUND[@]} -gt 0 ]
}

check_files() {
    local file
    while read -r file; do
        found "$1" "$file" || bad "$1" "the file $file, which is not there"
    done < <(grep -oP '`\K[A-Za-z0-9_./-]+\.(c|h|cc|cmake|md|proto|sh)(?=`)' "$1" | grep -v NAME | sort -u)
}

check_names() {
    local name
    while read -r name; do
        bad "$1" "$name, which no source has"
    done < <(grep -oP '`\K(gfs|gfsi|raft)_[a-z0-9_]+(?=(\(.*?\))?`)' "$1" | grep -v '_$' | sort -u | comm -23 - <(echo "$NAMES"))
}

# "name file" lines of functions that the document places in a file.
placed() {
    tr '\n' ' ' <"$1" | tr -s ' ' | grep -oP '`[a-z0-9_]+` \(`[^` ]+\.c`' | sed 's/`//g; s/ (/ /' || true
    sed -nE 's/^\| `([^` ]+\.c)` \| `([a-z0-9_]+)` \|.*/\2 \1/p' "$1"
}

check_functions() {
    local name file
    while read -r name file; do
        found "$1" "$file" && ! grep -qE "^[a-z].*$name\\(|, $name\\}" "${FOUND[@]}" &&
            bad "$1" "$name in $file, which has no such function"
    done < <(placed "$1")
    return 0
}

# "component used" lines, one for each arrow; all use lib/base and proto.
arrows() {
    git ls-files '*CMakeLists.txt' | grep -vE '^(test|examples)/' | while read -r file; do
        tr '\n' ' ' <"$file" | { grep -oE 'gfs_(component|program|proto)\([^)]*\)' || true; } |
            sed "s|^|$(dirname "$file") |; s/[()]/ /g"
    done | awk '
        $2 != "gfs_program" { home["gfs_" $3] = $1 }
        { line[NR] = $0 }
        END {
            for (i in line) {
                n = split(line[i], word, " ")
                for (j = 4; j <= n; j++) {
                    sub(/^gfs_rpc_.*/, "gfs_rpc", word[j]) # its two flavours
                    if (word[j] in home) print word[1], home[word[j]]
                }
            }
        }' | awk '$1 != $2 && $2 != "lib/base" && $2 != "proto"' | sort -u
}

drawn() {
    sed -n '/^## Components/,/^## How/p' docs/internals/architecture.md | tr -d '`' |
        awk -F' *[|] *' 'NF == 5 { n = split($4, used, " "); for (i = 1; i <= n; i++) print $2, used[i] }' |
        grep -vE '^(component|-+) ' | sort
}

diff <(drawn) <(arrows) >&2 || bad docs/internals/architecture.md "other arrows (<) than the CMake files (>)"
if [ $# = 0 ]; then
    mapfile -t documents < <(grep -E '^([A-Z]+\.md|docs/(internals/)?[^/]+\.md|.*/README\.md)$' <<<"$FILES")
    set -- "${documents[@]}"
fi
for document in "$@"; do
    check_files "$document"
    check_names "$document"
    check_functions "$document"
done
[ $FAILED = 0 ] && echo "$# documents: all they name is there"
exit $FAILED
