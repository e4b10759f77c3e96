# The commands of docs/start-one-machine.md, as the page has them, but with its directories below $STATE.
# shellcheck shell=bash

stop_more() {
    local name
    for name in demo bucket; do
        [ ! -d "$GOOSEFS_STATE_DIR/$name" ] || goosefs down "$name" || true
    done
}

mkdir -p "$ORIGIN/training" "$STATE/mnt"
echo sample >"$ORIGIN/training/sample.txt"
start_store "$(store_program)" "$ORIGIN"

python3 -B test/docs/commands.py BUCKET=training docs/start-one-machine.md |
    sed -E "s#/(srv|mnt)/#$STATE&#g; s#/var/lib/goosefs#$GOOSEFS_STATE_DIR#g; s#^ls .*#& >$STATE/listing#" >"$STATE/page.sh"
expect "the page's commands to work" env -u GOOSEFS_CONF_DIR HOME="$STATE" AWS_ENDPOINT_URL="$STORE_URL" AWS_REGION=us-east-1 \
    AWS_ACCESS_KEY_ID="$STORE_KEY" AWS_SECRET_ACCESS_KEY="$STORE_SECRET" bash "$STATE/page.sh"

expect_text "$STATE/srv/demo/checkpoint" "step 1000"
expect_text "$STATE/listing" sample.txt
for name in demo bucket; do
    expect "down --volumes to remove the dataset $name" test ! -e "$GOOSEFS_STATE_DIR/$name"
done
