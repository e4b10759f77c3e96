# How a test suite that is a script reports its cases to script/test. Sourced, not run.
# shellcheck shell=bash
#
# GFS_RESULTS names a file with one line for each case: "passed|failed|skipped<TAB>NAME<TAB>REASON".
# Without the variable, the results are only printed. Print why a case failed before recording it:
# script/test keeps that in lines "output<TAB>NAME<TAB>TEXT" and repeats it in its summary.

FAILED_CASES=0

# record passed|failed|skipped NAME [REASON]
record() {
    local reason=${3:-}
    reason=${reason//[$'\t\n']/ }
    printf '%-8s%s%s\n' "$1" "$2" "${reason:+: $reason}"
    [ -z "${GFS_RESULTS:-}" ] || printf '%s\t%s\t%s\n' "$1" "$2" "$reason" >>"$GFS_RESULTS"
    [ "$1" != failed ] || FAILED_CASES=$((FAILED_CASES + 1))
}

# record_command NAME COMMAND...: runs the command in a subshell in which the first error ends it.
# Status 77 is a skip, whose reason is the last line "skipped: REASON" of the output. The output of
# a failed command is shown. Do not call this in a condition, where bash ignores errors.
record_command() {
    local name=$1 log status options=$- began=$SECONDS
    shift
    log=$(mktemp)
    set +e
    (
        set -e
        "$@"
    ) >"$log" 2>&1
    status=$?
    [[ $options != *e* ]] || set -e
    case $status in
    0) record passed "$name" "$((SECONDS - began)) s" ;;
    77) record skipped "$name" "$(sed -n 's/^skipped: //p' "$log" | tail -n 1)" ;;
    *)
        cat "$log"
        record failed "$name" "status $status after $((SECONDS - began)) s"
        ;;
    esac
    rm -f "$log"
}
