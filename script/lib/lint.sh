# The linters. Files that release c1dc7b61 has keep the checks that it had: clang-format, and clang-tidy for
# C outside test/. Every newer file gets the usual linter of its language. Sourced, not run.
# shellcheck shell=bash

LINT_BASE=c1dc7b61
RUFF_VERSION=0.17.9
MYPY_VERSION=2.5.0
ESLINT_VERSION=10.17.0
PYTHON_LINTERS=linters-$RUFF_VERSION-$MYPY_VERSION

tree_files() {
    git ls-files --cached --others --exclude-standard -- "$@" ':!test/fuzz/corpus' |
        grep -vxFf <(git ls-files --deleted; echo) || true
}

# Today's paths of the release's files that have moved.
moved_files() {
    git diff --find-renames -l0 --diff-filter=R --name-only "$LINT_BASE" --
}

# new_files [PATTERN...]
new_files() {
    git cat-file -e "$LINT_BASE" || fail "the history lacks $LINT_BASE, which tells new files from old: git fetch --unshallow"
    tree_files "$@" | grep -vxFf <(git ls-tree -r --name-only "$LINT_BASE"; moved_files) || true
}

# new_scripts SUFFIX INTERPRETER: by name, or by the first line of a file without a suffix.
new_scripts() {
    local file files
    files=$(new_files)
    while read -r file; do
        if [[ $file == *".$1" ]] || { [[ -f $file && ${file##*/} != *.* ]] && head -n 1 "$file" | grep -qaE "^#!.*$2"; }; then
            echo "$file"
        fi
    done <<<"$files"
}

lint_format() {
    tree_files '*.c' '*.h' '*.cc' | xargs -P "$JOBS" -n 200 clang-format --dry-run -Werror
}

# lint_tidy BUILD_DIR
lint_tidy() {
    local files
    files=$(tree_files '*.c' ':!test' && new_files 'test/*.c' '*.cc')
    python3 script/lib/tidy.py --build "$1" --stamps "$TOOLS/tidy" --jobs "$JOBS" <<<"$files"
}

lint_shell() {
    new_scripts sh '(ba)?sh' | xargs -r shellcheck --external-sources
}

lint_ruff() {
    local files bin
    bin=$(installed "$PYTHON_LINTERS" lint)/bin
    files=$(new_scripts py python)
    xargs -r "$bin/ruff" check --isolated --target-version py315 --no-cache --quiet <<<"$files"
    xargs -r "$bin/ruff" format --isolated --no-cache --diff --quiet <<<"$files"
}

lint_mypy() {
    local bin
    bin=$(installed "$PYTHON_LINTERS" lint)/bin
    new_scripts py python | sed '/^test\//d' | xargs -r "$bin/mypy" --strict --scripts-are-modules --cache-dir build/mypy
}

lint_eslint() {
    local modules
    modules=$(installed "eslint-$ESLINT_VERSION" lint)/node_modules
    new_files '*.js' '*.cjs' '*.mjs' |
        NODE_PATH=$modules xargs -r "$modules/.bin/eslint" --config script/lib/eslint.config.cjs --max-warnings 0
}
