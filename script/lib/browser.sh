# Chromium, and playwright-core from npm to drive it. Sourced, not run.
# shellcheck shell=bash

PLAYWRIGHT_VERSION=1.66.1

# browse SCRIPT [ARGUMENT...]: it imports "playwright-core", and finds Chromium in $CHROMIUM.
browse() {
    local dir
    dir=$(installed "playwright-$PLAYWRIGHT_VERSION" web) || return 1
    CHROMIUM=$(command -v chromium) NODE_PATH=$dir/node_modules timeout 120 node "$@"
}
