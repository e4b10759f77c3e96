# A model is fetched whole with its first bytes, and nothing else that only looks like one. What is read while it comes is
# right, also through mmap; and the worker's files are read, not its socket.
# shellcheck shell=bash

MIB=64
PIECE=$((1 << 20))
mkdir -p "$ORIGIN" "$STATE/mnt"
{
    header='{"t":{"dtype":"U8","shape":[67108864],"data_offsets":[0,67108864]}}'
    printf "\\x$(printf %x ${#header})\\0\\0\\0\\0\\0\\0\\0%s" "$header"
    noise 1 $((MIB << 20))
} >"$ORIGIN/m.safetensors"
noise 2 $((MIB << 20)) >"$ORIGIN/fake.safetensors"
{
    printf GGUF
    noise 3 $((MIB << 20))
} >"$ORIGIN/m.gguf"
touch -d '2024-07-14 09:26:53 UTC' "$ORIGIN"/*
start_web "$ORIGIN" "$STATE/web"
expect "a data set" goosefs up --detach "http://127.0.0.1:$WEB_PORT/" "$STATE/mnt"
export GOOSEFS_CONF_DIR=$STATE/node/mnt/goosefs/default/mnt/conf

# is_cached FILE: all of it.
is_cached() {
    goosefs fs stat "/$1" | grep -q 'inGooseFSPercentage=100,'
}

for file in fake.safetensors m.safetensors m.gguf; do
    expect "the first bytes of $file" cmp -n 4096 "$STATE/mnt/$file" "$ORIGIN/$file"
done
wait_for 60 "all of the first model" is_cached m.safetensors
wait_for 60 "all of the second one" is_cached m.gguf
expect "no more than was read of what is no model" test -z "$(is_cached fake.safetensors && echo all)"

# Pieces in an order that no read-ahead expects, while the file comes: each is compared.
for at in $(seq 0 $((MIB - 1)) | shuf --random-source="$ORIGIN/m.gguf"); do
    expect "MiB $at" cmp -i $((at * PIECE)) -n $PIECE "$STATE/mnt/fake.safetensors" "$ORIGIN/fake.safetensors"
done
for file in fake.safetensors m.safetensors m.gguf; do
    expect "all of $file" cmp "$STATE/mnt/$file" "$ORIGIN/$file"
done
expect "down" goosefs down --volumes

# A look at the headers of more shards than the cache holds: the first ones stay.
mkdir "$ORIGIN/shards"
for i in {1..8}; do
    printf GGUF >"$ORIGIN/shards/$i.gguf"
    truncate -s 20M "$ORIGIN/shards/$i.gguf"
done
dataset "http://127.0.0.1:$WEB_PORT/shards/"
runtime hbase 1 1
sed -i 's/quota: .*/quota: 70M/' "$STATE/runtime.yaml"
unset GOOSEFS_CONF_DIR
expect "a data set with a small cache" up_data_set --mount "$STATE/mnt"
for i in {1..8}; do
    expect "the header of shard $i" cmp -n 4 "$STATE/mnt/hbase/$i.gguf" "$ORIGIN/shards/$i.gguf"
done
expect_text "$STATE/mnt/.goosefs.stat" "goosefs_client_model_bytes_total $((60 << 20))"
expect "down" goosefs down --volumes
