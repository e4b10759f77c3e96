# The stores azure-azurite and azure-hns. Sourced, not run.
# shellcheck shell=bash

. test/stores/services/azure_blob/tools.sh

# With TLS, because Azurite takes bearer tokens only then.
start_azurite() {
    local azurite
    azurite=$(installed "$AZURITE" stores)
    export CA_FILE=$1/certificate.pem
    ENDPOINT=https://127.0.0.1:$PORT
    quietly openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj /CN=azurite \
        -addext subjectAltName=IP:127.0.0.1 -keyout "$1/key.pem" -out "$CA_FILE"
    AZURITE_ACCOUNTS=$ADMIN_KEY:$ADMIN_SECRET:$TEAM_SECRET node \
        "$azurite/node_modules/azurite/dist/src/blob/main.js" --blobHost 127.0.0.1 --blobPort "$PORT" \
        --location "$1" --disableTelemetry --skipApiVersionCheck --oauth basic \
        --cert "$CA_FILE" --key "$1/key.pem" >"$1/server.txt" 2>&1 &
    wait_for "$START_SECONDS" "Azurite (see $1)" curl -sS -m 5 --cacert "$CA_FILE" -o /dev/null "$ENDPOINT/"
}

start_hierarchical() {
    export DFS_ENDPOINT=http://127.0.0.1:$((PORT + 1))
    "$PYTHON" test/stores/services/azure_blob/server.py "$1" "$PORT" >"$1/server.txt" 2>&1 &
    await_answer "$1"
}

# The account is $ADMIN_KEY, and its two keys are $ADMIN_SECRET and $TEAM_SECRET.
serve_azure() {
    PYTHON=$(installed "$AZURE_SDK" stores)/bin/python
    ADMIN_KEY=account
    ADMIN_SECRET=$(printf %s "$ADMIN_SECRET" | base64)
    TEAM_SECRET=$(printf %s "$TEAM_SECRET" | base64)
    case $2 in
    azurite) start_azurite "$1" ;;
    hns) start_hierarchical "$1" ;;
    esac
}
