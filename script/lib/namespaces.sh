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

ISOLATE=(unshare --net --mount sh -c 'ip link set lo up && exec "$@"' isolated)
