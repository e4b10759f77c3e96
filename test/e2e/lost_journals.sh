# What the cases on lost journals share: a data set with two workers, on which written files stay.
# shellcheck shell=bash

MNT=$STATE/mnt
NODE=$STATE/node/mnt
export GOOSEFS_CONF_DIR=$NODE/goosefs/default/mnt/conf
mkdir -p "$ORIGIN" "$MNT" "$STATE/want"

# start [OPTION...]; what `up` says is in $STATE/up.txt. Files stay on the workers until `fs persist`.
# shellcheck disable=SC2120 # most cases need no option
start() {
    expect "a writable data set" goosefs up --detach --writable --workers 2 \
        --option goosefs.user.file.writetype.default=MUST_CACHE "$@" "file://$ORIGIN" "$MNT" >"$STATE/up.txt"
}

# write_synced SEED BYTES PATH: the bytes are in $STATE/want/SEED, too.
write_synced() {
    noise "$1" "$2" >"$STATE/want/$1"
    expect "a synced $3" dd if="$STATE/want/$1" of="$MNT/$3" bs=1M conv=fsync status=none
}

has_content() { # has_content SEED FILE
    expect "the bytes $1 in $2" cmp "$STATE/want/$1" "$2"
}

is_labelled() { # is_labelled PATH: both workers have it in a record
    [ "$(grep -rlaF -- "$1" "$NODE" --include='*-*' | grep -c /written/)" -ge 2 ]
}

lose_journals() { # lose_journals MASTER...
    local master
    for master in "$@"; do
        rm -r "$NODE/pods/default/mnt-master-$master"/{journal,metastore}
    done
}

count_orphans() {
    goosefs fsadmin orphans --format json | python3 -c 'import json, sys; print(len(json.load(sys.stdin)))'
}

has_orphans() { # has_orphans N
    [ "$(count_orphans)" = "$1" ]
}
