# A program has a file open that was removed, for longer than the masters wait for a client that is silent. Then its machine is
# lost: client and keeper at once. The file goes, at the origin, too.
# shellcheck shell=bash

mkdir -p "$ORIGIN" "$STATE/mnt"
cat >"$STATE/dataset.yaml" <<YAML
apiVersion: data.fluid.io/v1alpha1
kind: Dataset
metadata:
  name: hbase
spec:
  accessModes: [ReadWriteMany]
  mounts: [{mountPoint: "file://$ORIGIN", path: /, readOnly: false}]
YAML
runtime hbase 1 1
cat >>"$STATE/runtime.yaml" <<YAML
  properties:
    goosefs.user.file.removed.timeout: 8s
YAML
expect "a data set that can be written" up_data_set --mount "$STATE/mnt"

noise 5 $((3 << 20)) >"$STATE/held"
mkdir "$STATE/mnt/dir"
cp "$STATE/held" "$STATE/mnt/dir/held"
exec 5<"$STATE/mnt/dir/held"
rm "$STATE/mnt/dir/held"
hidden() { find "$ORIGIN" -name '.goosefs.open-*' -size +1M -print -quit | grep -q .; }
wait_for 60 "the removed file at the origin" hidden

expect "a directory that can be removed" rmdir "$STATE/mnt/dir"

# The client says that it is open: that changes the file's date.
BEGIN=$(date +%s)
is_kept() { [ "$(stat -L -c %Z /proc/$$/fd/5)" -gt $((BEGIN + 12)) ]; }
wait_for 60 "a client that keeps the file" is_kept
expect "all of the file" cmp "$STATE/held" - <&5

# The leader sweeps by now. An old mtime must not make an open file look abandoned.
exec 6<>"$STATE/mnt/dated"
rm "$STATE/mnt/dated"
expect "a removed file with an old mtime" timeout 120 python3 - <<'PYTHON'
import os, time

while os.fstat(6).st_size < 3:
    os.write(6, b"x")
    os.utime(6, (1, 1))
    os.close(os.dup(6))  # ends the writer
    closed = time.time()
    while os.fstat(6).st_ctime <= closed:  # until the client's next touch
        time.sleep(0.1)
os.posix_fadvise(6, 0, 0, os.POSIX_FADV_DONTNEED)
assert os.pread(6, 9, 0) == b"xxx"
PYTHON
exec 6<&-

mapfile -t LOST < <(pgrep -f -- "(fuse-keeper|goosefs-fuse) --properties $GOOSEFS_STATE_DIR/")
expect "a keeper and a client" test ${#LOST[@]} -ge 2
kill -KILL "${LOST[@]}"
exec 5<&-
is_gone() { ! hidden; }
wait_for 60 "the end of the file" is_gone
goosefs logs >"$STATE/logs.txt" 2>/dev/null
expect_text "$STATE/logs.txt" "a removed file is open nowhere any more, and goes"
