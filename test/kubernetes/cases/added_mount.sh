# A read-only Dataset to which `goosefs fs mount` adds a writable bucket. Its files are MUST_CACHE, so only workers have them.
# shellcheck shell=bash

ADDED_FILES=24 # with two copies of each on three workers, some are on any pair

added_fs() {
    k exec hbase-master-0 -- goosefs fs "$@"
}

add_writable_mount() {
    added_fs mount --option "fs.s3a.endpoint=$BUCKETS" --option fs.s3a.access.key=adder \
        --option fs.s3a.secret.key=secret-of-adder --option goosefs.user.file.writetype.default=MUST_CACHE /added s3://added/
}

added_mount_is_noted() {
    k get goosefsruntime hbase -o 'jsonpath={.status.applied}' | grep -F writableMount
}

write_added_files() {
    k exec hbase-master-0 -- bash -ec "mkdir /tmp/files; for i in {1..$ADDED_FILES}; do echo \$i >/tmp/files/\$i; done
        goosefs fs copyFromLocal /tmp/files /added/files"
    [ ! -e "$WORK/www/added/files/1" ]
}

one_worker_is_left() {
    [ "$(k get pods -l release=hbase,role=goosefs-worker -o name | wc -l)" = 1 ]
}

added_files_reach_the_bucket() {
    local i
    added_fs persist --timeout 60s /added/files || return 1
    for i in $(seq $ADDED_FILES); do
        [ "$(cat "$WORK/www/added/files/$i")" = "$i" ] || return 1
    done
}

case_added_mount() {
    clean_slate
    start_buckets || return 1
    rm -rf "$WORK/www/added"
    mkdir "$WORK/www/added"
    new_key adder >/dev/null
    bucket_dataset s3://apache/hbase/stable/ >/dev/null
    runtime hbase 3 SSD /mnt/disk1 1Gi >/dev/null
    check "added mount: a read-only Dataset is Bound" eventually 120 phase_of hbase Bound
    check "added mount: ... with three workers" eventually 120 wide hbase "1 1 Ready 3 3 Ready 0 0 Ready"
    check "added mount: fs mount adds a bucket" add_writable_mount
    check "added mount: the controller notes it" eventually 60 added_mount_is_noted
    check "added mount: files are written there" write_added_files
    k patch goosefsruntime hbase --type merge -p '{"spec":{"replicas":1}}' >/dev/null
    check "added mount: the runtime is scaled down to one worker" eventually 240 one_worker_is_left
    check "added mount: ... which has every file" added_files_reach_the_bucket
    check "added mount: nothing left" clean_slate
}
