# What one machine has written and the bucket has got, another one reads without the bucket: from one worker, and from three,
# of which readers ask others than writers.
# shellcheck shell=bash

program=$(store_program)
. script/lib/writable.sh

MIB=${GFS_WARM_MIB:-48} # 1024, and GFS_WARM_SECONDS=130, measure what a job pays that resumes from a checkpoint
mkdir -p "$ORIGIN/data/hbase"
echo hello >"$ORIGIN/data/hbase/known"
start_store "$program" "$ORIGIN"
noise 7 $((MIB << 20)) >"$STATE/checkpoint"

# Requests for the bytes of written files: the server's log has method and path of each.
requests() { grep -cE "GET.* /data/hbase/(checkpoint|small)" "$STATE/store.log" || true; }
# What the masters have heard from the workers.
all_cached() { ! goosefs fs ls / | grep -E "checkpoint|small" | grep -qv "100%"; }

for workers in 1 3; do
    start_writable --workers $workers --option "fs.s3a.endpoint=$STORE_URL" \
        --option "fs.s3a.access.key=$STORE_KEY" --option "fs.s3a.secret.key=$STORE_SECRET" s3://data/hbase
    for i in $(seq 20); do
        head -c $((i * 5000)) "$STATE/checkpoint" >"$STATE/first/small-$i"
    done
    expect "a checkpoint on the disks" \
        dd if="$STATE/checkpoint" of="$STATE/first/checkpoint" bs=1M conv=fsync status=none
    expect "all of it in the bucket" timeout 200 goosefs fs persist /
    wait_for 30 "masters that know it cached" all_cached
    sleep "${GFS_WARM_SECONDS:-0}"

    before=$(requests)
    begin=$(date +%s%N)
    expect "the checkpoint on another machine" cmp "$STATE/checkpoint" "$STATE/second/checkpoint"
    say "$workers workers: $MIB MiB read in $((($(date +%s%N) - begin) / 1000000)) ms," \
        "with $(($(requests) - before)) requests to the bucket"
    for i in $(seq 20); do
        expect "small file $i" cmp <(head -c $((i * 5000)) "$STATE/checkpoint") "$STATE/second/small-$i"
    done
    expect "no request to the bucket" [ "$(requests)" = "$before" ]
    expect "an end" goosefs down --volumes
    rm -f "$ORIGIN"/data/hbase/{checkpoint,small-*}
done
