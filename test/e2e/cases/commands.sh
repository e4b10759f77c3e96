# Commands for administrators with a real cluster: copies, the doctor in health and trouble, and what a report of a bug has.
# shellcheck shell=bash

mkdir -p "$ORIGIN/old" "$STATE/mnt" "$STATE/tree/sub"
noise 5 70000 >"$ORIGIN/old/file"
for i in $(seq 40); do noise "$i" $((i * 50000)) >"$STATE/tree/sub/$i"; done
: >"$STATE/tree/empty"
ln -s sub/7 "$STATE/tree/link"
cat >"$STATE/dataset.yaml" <<YAML
apiVersion: data.fluid.io/v1alpha1
kind: Dataset
metadata:
  name: hbase
spec:
  accessModes: [ReadWriteMany]
  mounts: [{mountPoint: "file://$ORIGIN", path: /, readOnly: false}]
YAML
runtime hbase 3 2
expect "a data set that can be written" up_data_set --mount "$STATE/mnt"

healthy() { goosefs fsadmin doctor >"$STATE/output" 2>&1; }
finds() { ! goosefs fsadmin doctor >"$STATE/output" 2>&1 && grep -qF -- "$1" "$STATE/output"; }
rows() { python3 -c 'import json, sys; print(len(json.load(sys.stdin)))'; }

wait_for 60 "a healthy cluster" healthy
expect_text "$STATE/output" "No problem was found. Masters: 3. Workers: 2. Mounts: 1."

expect "a copy of a tree" goosefs fs copyFromLocal "$STATE/tree" /
expect "every byte of it" diff -r --no-dereference "$STATE/tree" "$STATE/mnt/tree"
expect "another copy" goosefs fs cp -R /tree /new/copy
expect "every byte of that" diff -r --no-dereference "$STATE/tree" "$STATE/mnt/new/copy"
refuse goosefs fs copyFromLocal "$STATE/tree" /
expect_text "$STATE/output" "/tree already exists"
expect "its MD5 sum" test "$(goosefs fs checksum /tree/sub/9)" = "md5sum: $(md5sum <"$STATE/tree/sub/9" | cut -d' ' -f1)"
expect "all as JSON" test "$(goosefs fs ls -R --format json /tree | rows)" = 43

COPY=$STATE/mnt/new/copy
echo first >"$COPY/twice"
goosefs fs persist /new/copy/twice >"$STATE/output"
echo second >"$COPY/twice"
ln -s twice "$COPY/newest"
refuse goosefs fs mv /new/copy/newest /new/copy/twice
expect_text "$STATE/output" "would replace it"
expect "a link to a rewritten file, persisted" goosefs fs persist /new/copy/newest >"$STATE/output"
expect "that link, copied" goosefs fs cp /new/copy/newest /new/twice
expect_text "$STATE/mnt/new/twice" second
ln -s "$COPY/newest" "$COPY/chained"
ln -s "$COPY" "$COPY/here"
ln -s here/twice "$COPY/through"
for name in chained through; do
    refuse goosefs fs mv /new/copy/$name /new/copy/twice
    expect_text "$STATE/output" "would replace it"
done
refuse goosefs fs mv /new/copy/twice /new/copy/here
expect_text "$STATE/output" "name the directory"
ln "$COPY/twice" "$COPY/hard"
refuse goosefs fs mv /new/copy/hard /new/copy/twice
expect_text "$STATE/output" "are the same file"
rm "$COPY/hard"
mkdir -p "$COPY/nest/in"
ln -s nest "$COPY/to-nest"
refuse timeout 60 goosefs fs cp -R "file://$COPY/nest" /new/copy/nest/in/again
expect_text "$STATE/output" "can't be copied into itself"
refuse timeout 60 goosefs fs cp -R /new/copy/to-nest/in /new/copy/nest/in/more
expect_text "$STATE/output" "can't be copied into itself"
expect "a copy of a link" goosefs fs cp /tree/link /new/seven
expect "the bytes that it leads to" cmp "$STATE/tree/sub/7" "$STATE/mnt/new/seven"
expect "a copy into the mount" goosefs fs copyToLocal /tree/sub/8 "$COPY/eight"
refuse goosefs fs mv /new/copy/eight /new/archive/
expect_text "$STATE/output" "/new/archive is not a directory"
refuse goosefs fs mv /new/copy/link /new/copy/sub/7
expect_text "$STATE/output" "would replace it"
ln -s "$COPY/sub/7" "$COPY/absolute"
refuse goosefs fs mv /new/copy/absolute /new/copy/sub/7
expect_text "$STATE/output" "would replace it"
refuse goosefs fs cp /new/copy/absolute /new/backup
expect_text "$STATE/output" "-R copies the link"
ln -s sub "$COPY/latest"
refuse goosefs fs rm /new/copy/latest/../eight
expect_text "$STATE/output" "/new/copy/latest is no directory"
refuse goosefs fs mv /new/copy/empty /new/copy/eight/.
expect_text "$STATE/output" "/new/copy/eight is no directory"
refuse goosefs fs mv /new/copy/sub /new/copy/eight
expect_text "$STATE/output" "can't become /new/copy/eight"
expect "dots behind a directory" goosefs fs rm /new/./copy/sub/../absolute
expect "a move to a link" goosefs fs mv /new/copy/eight /new/copy/latest
expect "the file in the link's directory" cmp "$STATE/tree/sub/8" "$COPY/sub/eight"
expect "a link over a link" goosefs fs mv /new/copy/link /new/copy/latest
expect "the switched link" test "$(readlink "$COPY/latest")" = sub/7
ln -s nowhere "$COPY/dangling"
ln -s loop "$COPY/loop"
ln -s /etc "$COPY/outside"
for name in dangling loop outside; do
    expect "a move of the link $name" goosefs fs mv /new/copy/$name /new/copy/$name.moved
done
for name in dangling loop; do
    : >"$COPY/plain"
    expect "a file over that link" goosefs fs mv /new/copy/plain /new/copy/$name.moved
done
expect "a directory to a new name with a slash" goosefs fs mv /new/copy /new/moved/
expect "its files" cmp "$STATE/tree/sub/7" "$STATE/mnt/new/moved/sub/7"

expect "all of it at the origin" timeout 60 goosefs fs persist / >"$STATE/output"
expect "no temporary name there" test -z "$(find "$ORIGIN" -name '.copy-*')"
goosefs fs checkConsistency / >"$STATE/output"
expect_text "$STATE/output" "/ is consistent with the under storage system."
rm "$ORIGIN/old/file"
echo new >"$ORIGIN/old/other"
goosefs fs checkConsistency --format json / >"$STATE/output"
expect_text "$STATE/output" '{"path":"/old/file","change":"removed"}'
expect_text "$STATE/output" '{"path":"/old/other","change":"new"}'

mv "$ORIGIN" "$ORIGIN.away"
expect "an origin that is missed" finds "the origin of / can't be listed"
mv "$ORIGIN.away" "$ORIGIN"
wait_for 60 "a healthy cluster again" healthy

leader=$(goosefs fs leader)
for name in hbase-master-0 hbase-master-1; do [ "$name" = "$leader" ] || follower=$name; done
pid=$(process_pid "$follower")
kill -STOP "$pid"
expect "a master that is missed" finds "master $follower"
expect "what a report needs" goosefs fsadmin collectInfo "$STATE/report.tar.gz" >"$STATE/output"
kill -CONT "$pid"
tar -xzf "$STATE/report.tar.gz" -C "$STATE"
expect_text "$STATE/report/doctor.txt" "master $follower"
expect "the logs" test -s "$STATE/report/logs/hbase/hbase-master-0.log"
