# up, ps, logs, down as people use them: the short form, two data sets at once, nothing left behind.
# shellcheck shell=bash

make_mirror "$ORIGIN/one" 2
mkdir -p "$ORIGIN/two" "$STATE"/mnt/{one,two}
echo hello >"$ORIGIN/two/file"
start_web "$ORIGIN" "$STATE/web"

goosefs ps >"$STATE/ps"
expect_text "$STATE/ps" "no data set is up"

# In the foreground, until SIGINT.
goosefs up "http://127.0.0.1:$WEB_PORT/one/" "$STATE/mnt/one" >"$STATE/up.log" 2>&1 &
up=$!
expect "a second one in the background" goosefs up --detach --log-level info,fuse=debug,worker=debug \
    "http://user:hunter2@127.0.0.1:$WEB_PORT/two/" "$STATE/mnt/two"
wait_for 60 "the first to be readable" grep -qF "one is readable at $STATE/mnt/one" "$STATE/up.log"
expect "the files of the first" diff -r "$ORIGIN/one" "$STATE/mnt/one"
expect "the files of the second" diff -r "$ORIGIN/two" "$STATE/mnt/two"

goosefs ps >"$STATE/ps"
for text in "one: readable at $STATE/mnt/one" "two: readable at $STATE/mnt/two" one-master-2 two-worker- leader; do
    expect_text "$STATE/ps" "$text"
done
# The process may add a line between the two reads.
prints_its_log() { goosefs logs one-master-0 | cmp - "$STATE/node/one/log/one-master-0.log"; }
wait_for 30 "the log of that process" prints_its_log
goosefs logs two >"$STATE/logs"
expect_text "$STATE/logs" "two/log/two-master-0.log"
expect_text "$STATE/logs" "DEBUG fuse: READ"
expect_text "$STATE/logs" "DEBUG worker: "
# Any user can read command lines and files that are open to all.
expect "no password in a command line" bash -c "! ps -eo args= | grep '[h]unter2'"
expect "no properties for everyone" test -z "$(find "$STATE/node" -name '*.properties' -perm /o+r)"
refuse setpriv --reuid=65534 --regid=65534 --clear-groups -- goosefs ps
expect_text "$STATE/output" root

refuse goosefs up "http://127.0.0.1:$WEB_PORT/one/" "$STATE/mnt"
expect_text "$STATE/output" "not empty"
refuse goosefs up "http://127.0.0.1:$WEB_PORT/one/" "$STATE/mnt/two/"
refuse goosefs logs nosuch
refuse goosefs down
expect_text "$STATE/output" "one two"

kill -INT "$up"
expect "an orderly end" wait "$up"
expect "the mount is gone" test -z "$(ls "$STATE/mnt/one")"
goosefs ps >"$STATE/ps"
expect "the first is gone from the list" bash -c "! grep one- '$STATE/ps'"

goosefs down --volumes two
expect "nothing is left of the second" test ! -e "$STATE/node/two"
refuse goosefs down two

# What is mounted where a stopped data set was stays.
dataset "http://127.0.0.1:$WEB_PORT/two/"
runtime
expect "another one in its place" up_data_set --mount "$STATE/mnt/one"
goosefs down --volumes one
expect "its files" ls "$STATE/mnt/one/hbase/file"

umount "$STATE/mnt/one"
wait_for 30 "the supervisor to see it" grep -qF "it was unmounted" "$STATE/node/hbase/log/supervisor.log"
goosefs down
expect "the mount again" up_data_set --mount "$STATE/mnt/one"

# Killed processes leave a dead mount, which is seen and taken away. A client that was killed before the
# keeper may have a successor.
kill_all() {
    goosefs ps | awk '$3 ~ /^[0-9]+$/ { print $3 }' | xargs -r kill -KILL
    goosefs ps | grep -qF "its processes were killed"
}
wait_for 10 "the end of all" kill_all
goosefs down hbase
expect "the mount is gone" test -z "$(ls "$STATE/mnt/one")"
