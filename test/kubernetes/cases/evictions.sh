# The node plugin and the client's pod of one node are evicted together, as the cluster autoscaler does it.
# shellcheck shell=bash

# evict NAMESPACE POD
evict() {
    echo "{\"apiVersion\": \"policy/v1\", \"kind\": \"Eviction\", \"metadata\": {\"name\": \"$2\"}}" |
        k create --raw "/api/v1/namespaces/$1/pods/$2/eviction" -f -
}

evict_plugins_and_clients() {
    local n plugins=() clients=() evictions=() pid
    for n in 1 2 3; do
        plugins+=("$(plugin_on "node$n")")
        clients+=("$(k get pods -l role=goosefs-fuse --field-selector "spec.nodeName=node$n" -o 'jsonpath={.items[0].metadata.name}')")
    done
    for n in 0 1 2; do
        evict fluid-system "${plugins[n]}" &
        evictions+=($!)
        evict default "${clients[n]}" &
        evictions+=($!)
    done
    for pid in "${evictions[@]}"; do
        wait "$pid" || return 1
    done
    k wait -n fluid-system --for=delete --timeout=300s pod "${plugins[@]}" &&
        k wait --for=delete --timeout=300s pod "${clients[@]}" &&
        eventually 180 system_ready
}

case_evictions() {
    need_readers
    check "on each node, plugin and client are evicted at once: no read error" under_fault evict_plugins_and_clients
}
