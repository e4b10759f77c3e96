# A state directory of `fluid-controller run --platform=local` is imported, with a SIGKILL after each step.
# Its origin is gone, so every name has to come from the journals and every byte from the caches.
#
# Release 119fcce4 wrote the fixture below /media: three masters and two workers, each worker with one cache
# in a directory that exists and one in a stand-in. All 24 files are cached; "sums" has their checksums.
# shellcheck shell=bash

mount --bind "$STATE" /media # the case has mounts of its own
tar -C /media -xJf test/e2e/fixtures/fluid-local-1.tar.xz
import=(fluid-controller import-local --state-dir=/media/node --mount-root=/media/runtime-mnt)
stop_more() { goosefs down --state-dir /media/node/up hbase >/dev/null 2>&1 || true; }

say "the former command names this one"
refuse fluid-controller run --platform=local
expect_text "$STATE/output" import-local

say "refused for another directory, and while the former controller or one of its processes runs"
refuse fluid-controller import-local --state-dir=/media/disk
expect_text "$STATE/output" "no state directory"
refuse flock /media/node/lock "${import[@]}"
expect_text "$STATE/output" "stop it first"
echo "$$ $(cut -d' ' -f22 /proc/$$/stat) 0" >/media/node/pods/default/hbase-master-0/goosefs-master.pid
refuse "${import[@]}"
expect_text "$STATE/output" "kill $$"
expect_text /media/node/version "fluid-local 1"
echo "$$ 1 0" >/media/node/pods/default/hbase-master-0/goosefs-master.pid # another process had this pid

say "a data set with a damaged object stays where it is"
stored=/media/node/objects/goosefsruntime.default.hbase.json
mv "$stored" "$STATE/runtime.json"
echo '{"kind":' >"$stored"
refuse "${import[@]}"
expect_text "$STATE/output" "cannot import"
expect_text /media/node/version "fluid-local 2"
expect "the journals to stay" test -d /media/node/pods/default/hbase-master-0/journal
mv "$STATE/runtime.json" "$stored"

say "killed before its second rename, again and again"
steps=0
while [ -d /media/node/pods ]; do
    steps=$((steps + 1))
    [ "$steps" -le 20 ] || fail "the import makes no progress"
    # LeakSanitizer does not work under strace.
    ASAN_OPTIONS=detect_leaks=0 strace -o /dev/null -e trace=/^rename -e inject=/^rename:signal=KILL:when=2 \
        "${import[@]}" >>"$STATE/killed.log" 2>&1 || true
done
# Three masters, four caches, disks/ and pods/.
expect "nine steps, not $steps" test "$steps" = 9
expect "no cache left behind" test -z "$(find /media/node/version-1/disks -type f)"

say "the directory is of version 2 now, as 0.3.0 leaves one, and the printed command starts its data set"
"${import[@]}" >"$STATE/commands"
expect "one command" test "$(wc -l <"$STATE/commands")" = 1
expect "a data set that can be read" timeout 120 sh -e "$STATE/commands"
is_whole() { (cd /media/runtime-mnt/goosefs/default/hbase/goosefs-fuse/hbase && sha256sum --check --quiet --strict /media/sums); }
wait_for 90 "every file" is_whole
expect "one directory for each worker" test "$(find /media/disk/default/hbase -mindepth 1 -maxdepth 1 | wc -l)" = 2
expect "its end" goosefs down --state-dir /media/node/up hbase
