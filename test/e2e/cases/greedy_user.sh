# One user of a mount asks for all that the client has: directory handles, threads and buffers. Another one goes on.
# shellcheck shell=bash

mkdir -p "$ORIGIN/many" "$ORIGIN/empty" "$STATE/mnt"
(cd "$ORIGIN/many" && seq 20000 | xargs touch)
noise 1 $((32 << 20)) >"$ORIGIN/large"
chmod a+rx "$STATE"
expect "a data set" goosefs up --detach --property goosefs.fuse.passthrough.enabled=false \
    --property goosefs.fuse.splice.enabled=false "file://$ORIGIN" "$STATE/mnt" >"$STATE/up.txt" 2>&1

cat >"$STATE/greedy.py" <<'PY'
import ctypes, errno, mmap, os, sys, threading

mnt, client = sys.argv[1:]
libc = ctypes.CDLL(None, use_errno=True)
SANITIZED = "libasan" in open(f"/proc/{client}/maps").read()  # keeps what is freed


def memory_mib():
    return int(open(f"/proc/{client}/statm").read().split()[1]) >> 8


def as_user(uid, action):
    """What `action` has opened stays open until this program ends."""
    done, tell = os.pipe()
    if os.fork() == 0:
        os.setuid(uid)
        os.write(tell, repr(action()).encode())
        os.close(alive_write)
        os.read(alive, 1)
        os._exit(0)
    os.close(tell)
    return eval(os.read(done, 100))


def in_threads(n, action):
    results, start = [], threading.Barrier(n)
    threads = [threading.Thread(target=lambda i=i: results.append(action(i, start))) for i in range(n)]
    [thread.start() for thread in threads]
    [thread.join() for thread in threads]
    return results


def seek_far(_, start):
    fd = os.open(mnt + "/many", os.O_DIRECTORY)
    os.lseek(fd, 10**9, os.SEEK_SET)
    start.wait()
    return libc.getdents64(fd, ctypes.create_string_buffer(4096), 4096) < 0 and ctypes.get_errno() == errno.EBUSY


def read_large(i, start):
    fd, buffer = os.open(mnt + "/large", os.O_DIRECT), mmap.mmap(-1, 1 << 20)
    start.wait()
    return sum(os.preadv(fd, [buffer], (i % 32) << 20) for _ in range(8))


def open_directories(name):
    """True: it was refused one."""
    try:
        for _ in range(1000):
            os.open(mnt + name, os.O_DIRECTORY)
    except OSError as error:
        return error.errno == errno.EBUSY
    return False


alive, alive_write = os.pipe()
assert len(os.listdir(mnt + "/many")) == 20000
before = memory_mib()
assert as_user(1234, lambda: any(any(in_threads(140, seek_far)) for _ in range(5))), "all threads were given to one user"
assert as_user(1234, lambda: sum(in_threads(140, read_large))) == 140 * 8 << 20
# Each open reads a page of entries. The pages of 2,000 handles would exceed the limit of memory below.
names = ["/many"] * 2 + ["/empty"] * 7
assert any(as_user(1234, lambda: open_directories(name)) for name in names), "all handles were given to one user"
assert as_user(1235, lambda: len(os.listdir(mnt + "/many"))) == 20000
print("memory of the client in MiB:", before, "then", memory_mib())
assert SANITIZED or memory_mib() < before + 80
PY
expect "another user that goes on" python3 "$STATE/greedy.py" "$STATE/mnt" "$(pgrep -f "^([^ ]*/)?goosefs-fuse .*$STATE/mnt")"
expect "an end" goosefs down --volumes
