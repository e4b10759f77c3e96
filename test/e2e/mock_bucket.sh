# A writable data set at $MNT on the S3 mock of test/stores/mock.
# shellcheck shell=bash

MNT=$STATE/mnt
export GOOSEFS_CONF_DIR=$STATE/node/mnt/goosefs/default/mnt/conf
MOCK=http://127.0.0.1:$(python3 -c 'import socket; s = socket.socket(); s.bind(("127.0.0.1", 0)); print(s.getsockname()[1])')
python3 -B test/stores/mock/server.py --port "${MOCK##*:}" 2>"$STATE/mock.txt" &
MOCK_PID=$!
stop_more() { kill "$MOCK_PID"; }
wait_for 20 "the mock" curl -fso /dev/null "$MOCK/_mock"

mock() { # mock JSON
    expect "the mock to take $1" curl -fso /dev/null --data-binary "$1" "$MOCK/_mock"
}

up_on_mock() { # up_on_mock [OPTION...]
    goosefs up --detach --option "fs.s3a.endpoint=$MOCK" --option fs.s3a.access.key=testkey \
        --option fs.s3a.secret.key=testsecret "$@" s3://data/ "$MNT"
}

# shellcheck disable=SC2120 # most cases need no option
start_on_mock() { # start_on_mock [OPTION...]
    mkdir "$MNT"
    expect "a writable data set" up_on_mock --writable "$@"
}

requests() { # requests [OPERATION]: how many the mock has had since its last order
    curl -fs "$MOCK/_mock" | python3 -c \
        'import json, sys; print(sum(sys.argv[1] in ("", r["operation"]) for r in json.load(sys.stdin)["requests"]))' "${1:-}"
}

has_body() { # has_body KEY BODY; None: there is no such object
    [ "$(curl -fs "$MOCK/_mock" | python3 -c \
        'import json, sys; print(json.load(sys.stdin)["objects"].get(sys.argv[1], {}).get("body"))' "$1")" = "$2" ]
}

has_mode() { # has_mode KEY MODE
    curl -fs "$MOCK/_mock" | python3 -c 'import json, sys
headers = json.load(sys.stdin)["objects"][sys.argv[1]]["headers"]
sys.exit(int(headers.get("x-amz-meta-mode", 0)) & 0o777 != int(sys.argv[2], 8))' "$@"
}

has_objects() { # has_objects "KEY...": the bucket has just these, and directory markers
    [ "$(curl -fs "$MOCK/_mock" | python3 -c \
        'import json, sys; print(*sorted(k for k in json.load(sys.stdin)["objects"] if k[-1] != "/"))')" = "$1" ]
}

has_failed() { # has_failed PATH: an attempt to write it back has failed
    grep -qs "is tried again.* path=$1 " "$STATE"/node/mnt/log/*master*.log
}

delete_waits() { # delete_waits KEY: the object outlasts a request to save everything
    ! goosefs fs persist --timeout 2s / && ! has_body "$1" None
}
