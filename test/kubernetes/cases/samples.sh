# Objects as users have them, each applied as it is: GFS_SAMPLES=DIR has them, a file for each. Without it, the
# examples of this tree. Servers of the lab stand in for those that the objects name, and its values for placeholders.
# shellcheck shell=bash

# sample FILE: what kubectl gets.
sample() {
    sed -E -e 's| // .*||' \
        -e "s|https?://[^/ ]+/|$ORIGIN/|" \
        -e 's|cosn://[^ ]*|cosn://apache/hbase/stable/|' \
        -e "s|^( *)fs\.cosn\.impl:.*|&\n\1fs.cosn.userinfo.endpoint_suffix: $BUCKETS|" \
        -e "s|(userinfo.secretId: )X+|\1$STORE_KEY|; s|(userinfo.secretKey: )X+|\1$STORE_SECRET|" \
        -e 's/\$\{(img|fuse)_uri\}/goosefs.local\/goosefs/; s/\$\{tag(_num)?\}/latest/; s/(PullPolicy: )Always/\1Never/' \
        -e 's/\$\{dataset-name\}/slice1/; s/\$\{user-app-id\}|<COS_APP_ID>/"1250000000"/; s/\$\{region\}|<COS_REGION>/guangzhou/' \
        "$1"
}

# samples KIND [NAME]: their files.
samples() {
    local file name
    for file in "${GFS_SAMPLES:-examples/objects}"/*.yaml; do
        grep -qx "kind: $1" "$file" || continue
        name=$(sample "$file" | awk '$1 == "name:" {print $2; exit}')
        [ -n "${2:-}" ] || echo "$name"
        [ "$name" != "${2:-}" ] || echo "$file"
    done | sort -u
}

# nth N LINES: of as many as there are, again and again.
nth() {
    local lines
    mapfile -t lines <<<"$2"
    echo "${lines[$(($1 % ${#lines[@]}))]}"
}

# Some guides have fields at wrong places: kubectl tells of them, and leaves them out.
apply_sample() {
    sample "$1" | k apply --validate=warn -f -
}

# Each file that the origin has below the Dataset's mount, with its bytes.
sample_read() {
    local name=$1 below=$2
    reader_yaml reader-1 node1 "$name" | k apply -f - || return 1
    k wait --for=condition=Ready pod reader-1 --timeout=120s || return 1
    k exec -i reader-1 -- bash -c 'cat >/tmp/sums' <"$WORK/sums"
    k exec reader-1 -- bash -c "cd /data/$below && sha256sum -c --quiet --strict /tmp/sums"
}

sample_loaded() {
    local phase
    phase=$(k get dataload "$1" -o 'jsonpath={.status.phase}')
    [ "$phase" = Complete ] && return 0
    k get dataload "$1" -o 'jsonpath={.status}'
    return 1
}

# sample_pair DATASET RUNTIME: files. Both are applied; a pod reads what the origin has.
sample_pair() {
    local dataset=$1 runtime=$2 name=$3 file load what below
    what="$(basename "$dataset" .yaml) with $(basename "${runtime:-one of ours}" .yaml)"
    clean_slate
    k label node --all hbase-cache=true cache-node=true fluid=multi-dataset >/dev/null
    check "samples: $what: applied" apply_sample "$dataset"
    if [ -n "$runtime" ]; then
        check "samples: $what: ... and its runtime" apply_sample "$runtime"
    else
        runtime "$name" 2 MEM /dev/shm 1Gi >/dev/null
    fi
    check "samples: $what: Bound" eventually 180 phase_of "$name" Bound
    for file in $(samples DataLoad); do
        for load in $(samples DataLoad "$file"); do
            grep -q "name: $name\$" "$load" || continue
            k delete dataload --all >/dev/null
            check "samples: $(basename "$load" .yaml): applied" apply_sample "$load"
            check "samples: $(basename "$load" .yaml): Complete" eventually 120 sample_loaded "$file"
        done
    done
    below=$(k get dataset "$name" -o 'jsonpath={.spec.mounts[0].path}')
    [ -n "$below" ] || below=$(k get dataset "$name" -o 'jsonpath={.spec.mounts[0].name}')
    [ "$name" = spark ] || check "samples: $what: every byte" sample_read "$name" "$below"
    show get dataset,goosefsruntime
}

case_samples() {
    local name datasets runtimes i most
    mkdir -p "$WORK/www/apache/spark/spark-3.0.1"
    noise 13 $((2 << 20)) >"$WORK/www/apache/spark/spark-3.0.1/pyspark-3.0.1.tar.gz"
    cp -al "$WORK/www/apache" "$WORK/www/apache-1250000000" 2>/dev/null || true # COS adds the account's id
    start_buckets || return 1
    k create secret generic mysecret --from-literal="fs.cosn.userinfo.secretId=$STORE_KEY" \
        --from-literal="fs.cosn.userinfo.secretKey=$STORE_SECRET" >/dev/null 2>&1 || true
    for name in $(samples Dataset); do
        datasets=$(samples Dataset "$name")
        runtimes=$(samples GooseFSRuntime "$name")
        most=$(printf '%s\n' "$(wc -l <<<"$datasets")" "$(wc -l <<<"$runtimes")" | sort -n | tail -n 1)
        for ((i = 0; i < most; i++)); do
            sample_pair "$(nth $i "$datasets")" "$(nth $i "$runtimes")" "$name"
        done
    done
}
