# A worker's quota is full: what is cached makes room for what is written, then write(2) fails with ENOSPC, and what was
# acknowledged stays. When the origin has it, writing goes on, so more than the quota can be written.
# shellcheck shell=bash

mkdir "$ORIGIN" "$STATE/mnt"
touch "$ORIGIN/.goosefs-spill" # a file in the place of that directory: the origin takes no spilled segment
head -c 60M /dev/urandom >"$ORIGIN/cached"
cat >"$STATE/dataset.yaml" <<YAML
apiVersion: data.fluid.io/v1alpha1
kind: Dataset
metadata: {name: hbase}
spec:
  accessModes: [ReadWriteMany]
  mounts: [{mountPoint: "file://$ORIGIN", path: /, readOnly: false}]
YAML
runtime hbase 3 1
sed -i 's/quota: 2G/quota: 100M/' "$STATE/runtime.yaml"
expect "a data set that can be written" up_data_set --mount "$STATE/mnt" >"$STATE/up.txt" 2>&1

cat >"$STATE/fill.py" <<'PY'
import errno, os, sys
mnt = sys.argv[1] + "/"
record = lambda i: (b"%015d\n" % i) * 65536

def write(name, n):
    """How many MiB it took. They are on the disk."""
    file = os.open(mnt + name, os.O_CREAT | os.O_RDWR)
    done = 0
    try:
        while done < n:
            assert os.write(file, record(done)) == 1 << 20
            done += 1
    except OSError as error:
        assert error.errno == errno.ENOSPC, error
    os.fsync(file)
    for i in range(done):
        assert os.pread(file, 1 << 20, i << 20) == record(i), (name, i)
    return file, done

assert len(open(mnt + "cached", "rb").read()) == 60 << 20
one, done = write("one", 80)
assert done == 80, "cached bytes did not make room: %d" % done
two, done = write("two", 60)
assert 0 < done < 60, "more than the quota: %d" % done
os.close(one), os.close(two)
os.unlink(mnt + "two")
for i in range(8):
    file, done = write("file-%d" % i, 25)
    assert done == 25, "no room came back: %d of file %d" % (done, i)
    os.close(file)
PY
python3 "$STATE/fill.py" "$STATE/mnt" || fail "see above"

same() {
    for i in 0 1 2 3 4 5 6 7; do
        cmp -s "$STATE/mnt/file-$i" "$ORIGIN/file-$i" && [ "$(stat -c %s "$ORIGIN/file-$i")" = $((25 << 20)) ] || return 1
    done
}
wait_for 120 "all files at the origin" same
