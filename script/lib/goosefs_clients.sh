# GooseFS's own clients, as their makers publish them: fetched by name and built once, and kept outside the tree.
# Sourced, not run.
# shellcheck shell=bash

SDK_VERSION=0.2.2
LANCE_VERSION=15.0.0
OPENDAL_VERSION=0.59.5
SDK_PYTHON=sdk-$SDK_VERSION
LANCE_PYTHON=sdk-$SDK_VERSION-lance-$LANCE_VERSION
CLIENTS_DIR=$TOOLS/clients-$SDK_VERSION-$OPENDAL_VERSION

# clients_python [lance]: a Python that has the package `goosefs`, and Lance if asked.
clients_python() {
    local dir
    if [ "${1:-}" = lance ]; then
        dir=$(installed "$LANCE_PYTHON" goosefs-clients) && echo "$dir/bin/python"
    else
        dir=$(installed "$SDK_PYTHON" sdk) && echo "$dir/bin/python"
    fi
}

# crate_cargo DIR COMMAND...: both projects share what is built for them.
crate_cargo() {
    (cd "$1" && CARGO_TARGET_DIR=$CLIENTS_DIR/target CARGO_INCREMENTAL=0 CARGO_PROFILE_DEV_DEBUG=0 cargo "${@:2}")
}

# The sources of goosefs-sdk are those of its package, with tests and examples. Its benchmarks would need 30 more crates. The lines of docs/clients.md get a project
# that depends on it and on OpenDAL.
fetch_crates() {
    local new=$CLIENTS_DIR/crates.new source
    rm -rf "$new"
    mkdir -p "$new/docs/src/bin"
    cat >"$new/docs/Cargo.toml" <<TOML
[package]
name = "docs"
version = "0.0.0"
edition = "2021"
[dependencies]
goosefs-sdk = "=$SDK_VERSION"
opendal = { version = "=$OPENDAL_VERSION", default-features = false, features = ["services-goosefs"] }
tokio = { version = "1", features = ["full"] }
TOML
    for source in rust opendal; do
        echo 'fn main() {}' >"$new/docs/src/bin/$source.rs"
    done
    source=$(cd "$new/docs" && cargo metadata --quiet --format-version 1 |
        python3 -c 'import json, sys
print(next(p["manifest_path"] for p in json.load(sys.stdin)["packages"] if p["name"] == "goosefs-sdk"))') || return 1
    cp -r "$(dirname "$source")" "$new/sdk"
    awk -v RS= -v ORS='\n\n' '!/^\[\[bench\]\]/ && !/^\[dev-dependencies.criterion\]/' "$source" >"$new/sdk/Cargo.toml"
    (cd "$new/sdk" && cargo fetch --quiet) && mv "$new" "$CLIENTS_DIR/crates"
}

# build_crates: in $CLIENTS_DIR/crates, the crate's own project, `sdk`, with tests and examples, and `docs`.
build_crates() {
    fetch_crates && sdk_cargo test --no-run --quiet --test '*' && sdk_cargo build --quiet --examples &&
        crate_cargo "$CLIENTS_DIR/crates/docs" build --offline --quiet
}

# sdk_cargo COMMAND [ARGUMENT...]: in the crate's own project.
sdk_cargo() {
    crate_cargo "$CLIENTS_DIR/crates/sdk" "$1" --offline --locked --features page-cache,metadata-cache "${@:2}"
}
