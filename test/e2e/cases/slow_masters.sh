# Masters become ready although each new connection between them takes a second, as on a starved node.
# shellcheck shell=bash

PIDS=()
trap 'kill "${PIDS[@]}" 2>/dev/null || true; wait "${PIDS[@]}" 2>/dev/null || true; finish' EXIT

RPC=$(free_port)
JOURNAL=$((RPC + 1))
WEB=$((RPC + 2))
SLOW=$((RPC + 3))
HOSTS=(127.9.2.1 127.9.2.2 127.9.2.3)

# On each host, port SLOW leads to port RPC. It is slow once the file exists.
python3 - "$STATE/slow" "$SLOW" "$RPC" "${HOSTS[@]}" 2>"$STATE/proxy.log" <<'PYTHON' &
import asyncio, os, sys

async def pump(reader, writer):
    try:
        while data := await reader.read(65536):
            writer.write(data)
    finally:
        writer.close()

async def forward(reader, writer):
    await asyncio.sleep(1 if os.path.exists(sys.argv[1]) else 0)
    try:
        answers, requests = await asyncio.open_connection(writer.get_extra_info("sockname")[0], sys.argv[3])
        await asyncio.gather(pump(reader, requests), pump(answers, writer))
    except OSError:
        writer.close()

async def serve():
    await (await asyncio.start_server(forward, sys.argv[4:], sys.argv[2])).serve_forever()

asyncio.run(serve())
PYTHON
PIDS[3]=$!

addresses() {
    echo "${HOSTS[0]}:$1,${HOSTS[1]}:$1,${HOSTS[2]}:$1"
}

cat >"$STATE/site.properties" <<CONF
goosefs.master.rpc.addresses=$(addresses $SLOW)
goosefs.master.embedded.journal.addresses=$(addresses $JOURNAL)
goosefs.master.rpc.port=$RPC
goosefs.master.embedded.journal.port=$JOURNAL
goosefs.master.web.port=$WEB
CONF

start_master() {
    goosefs-master --properties "$STATE/site.properties" --hostname="${HOSTS[$1]}" --bind-host="${HOSTS[$1]}" \
        --journal-folder="$STATE/journal-$1" 2>"$STATE/master-$1.log" &
    PIDS[$1]=$!
}

is_ready() {
    curl --silent --fail --noproxy '*' --output /dev/null "http://${HOSTS[$1]}:$WEB/readyz"
}

for i in 0 1 2; do
    start_master $i
done
for i in 0 1 2; do
    wait_for 60 "master $i" is_ready $i
done

kill "${PIDS[2]}"
wait "${PIDS[2]}"
: >"$STATE/slow"
start_master 2
wait_for 60 "the restarted master" is_ready 2
