# A data set of `goosefs up`, from $STATE/local at $STATE/data. Sourced, not run.
# shellcheck shell=bash

export GOOSEFS_STATE_DIR=$STATE/up
export GOOSEFS_CONF_DIR=$STATE/up/data/goosefs/default/data/conf
UP=(timeout 120 goosefs up --detach --writable --workers 2 "file://$STATE/local" "$STATE/data")
mkdir -p "$STATE/data"

up_writable() {
    "${UP[@]}"
}
