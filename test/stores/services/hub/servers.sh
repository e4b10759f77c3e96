# The stand-in for the Hugging Face hub. Sourced, not run.
# shellcheck shell=bash disable=SC2034

HUB_CLIENT_VERSION=2.10.0
HUB_BOTO_VERSION=1.45.15
HUB_CLIENT=hub-client-$HUB_CLIENT_VERSION-$HUB_BOTO_VERSION

# With HF_ENDPOINT in the environment, neither goosefs nor the client names the real hub.
serve_hub() {
    PYTHON=$(installed "$HUB_CLIENT" stores)/bin/python
    export HF_ENDPOINT=$ENDPOINT HF_HUB_DISABLE_TELEMETRY=1 HF_HUB_DISABLE_PROGRESS_BARS=1 HF_HUB_DISABLE_XET=1
    "$PYTHON" test/stores/services/hub/server.py --port "$PORT" --data "$1" --verbose \
        --owner-token "$ADMIN_SECRET" --token "$TEAM_SECRET" >"$1/server.txt" 2>&1 &
    await_answer "$1"
}
