# Keeps a test's traffic and mounts to itself. Sourced, not run.
# shellcheck shell=bash

# isolated COMMAND...: with a network that has only loopback, and with mounts of its own. Without root,
# which the namespaces need, the command runs as it is.
isolated() {
    if [ "$(id -u)" = 0 ]; then
        "${ISOLATE[@]}" "$@"
    else
        "$@"
    fi
}

# confined SECONDS [UNSHARE_OPTION...] COMMAND...: as process 1 of new namespaces, whose network is down.
# The command's processes and mounts end with it, or after SECONDS. Needs root.
confined() {
    timeout --foreground --signal KILL "$1" unshare --net --mount --pid --mount-proc --kill-child "${@:2}"
}

ISOLATE=(unshare --net --mount sh -c 'ip link set lo up && exec "$@"' isolated)
