"""long_outage.py STATE CASE...: files are open during an outage that outlasts the client's retries."""

import contextlib
import errno
import fcntl
import functools
import os
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor, wait
from pathlib import Path

from frozen import Frozen

STATE = Path(sys.argv[1])
FIRST, SECOND = STATE / "first", STATE / "second"
MASTERS, WORKERS = Frozen(STATE, "master"), Frozen(STATE, "worker")
NODES = Frozen(STATE, "worker|fuse")
SILENT_S = 62  # the masters close a silent writer's file after 60 s
DATA = b"A" * 20480


def eventually(what, check):
    deadline = time.monotonic() + 120
    while True:
        with contextlib.suppress(OSError):
            if check():
                return
        assert time.monotonic() < deadline, f"never: {what}"
        time.sleep(0.1)


def await_log(text):
    eventually(text, lambda: text in (STATE / "first.log").read_text())


def await_recovery():
    eventually("a write", lambda: (FIRST / "probe").write_text("x"))
    eventually("a read", lambda: (SECOND / "probe").read_text())


def idle_file(name, servers):
    fd = os.open(FIRST / name, os.O_CREAT | os.O_RDWR)
    failed = f"was not closed properly inode={os.fstat(fd).st_ino} "
    os.write(fd, DATA)
    with servers:
        await_log(failed)
    await_recovery()

    assert os.lseek(fd, 0, os.SEEK_END) == len(DATA), f"{name}: the file has shrunk"
    os.write(fd, b"more")
    os.fsync(fd)
    os.close(fd)
    assert (SECOND / name).read_bytes() == DATA + b"more"


def refused_write(name):
    """Another node has the file, so no worker gets the bytes."""
    with (SECOND / name).open("wb") as file:
        file.write(DATA)
        file.truncate(65 << 20)  # such a file stays open in a pause
    subprocess.run(["goosefs", "fs", "persist", f"/{name}"], check=True)  # it is closed
    fd = os.open(FIRST / name, os.O_RDWR)
    with (SECOND / name).open("ab", buffering=0) as other:
        other.write(b"x")
        with contextlib.suppress(OSError):
            os.pwrite(fd, bytes(len(DATA)), 0)
            sys.exit("two nodes write one file")
        eventually("the file's own bytes", lambda: os.pread(fd, len(DATA), 0) == DATA)
    os.close(fd)


def deaf_leader(name):
    """The masters come back after a writer's minute, and hear of the worker's length only later."""
    with (FIRST / name).open("wb", buffering=0) as file:
        file.write(b"synced")
        os.fsync(file.fileno())
        with MASTERS:
            file.write(DATA)
            time.sleep(SILENT_S)
            with NODES:
                MASTERS.resume()
                time.sleep(5)  # for the leader to look at its writers
        await_recovery()
        file.write(b"more")
    assert (SECOND / name).read_bytes() == b"synced" + DATA + b"more"


def deaf_leader_with_batch(name):
    """Closed files are only in a delegation's log, and a request waits for them for over a minute."""
    directory, client = FIRST / name, Frozen(STATE, "fuse", FIRST)
    directory.mkdir()

    def create(attempt):
        (directory / f"sent-{attempt}").touch()
        time.sleep(0.1)  # a batch waits in the leader's socket, ahead of the next
        (directory / f"logged-{attempt}").write_bytes(DATA)

    for attempt in range(10):  # a delegation is trusted for one second without masters
        for i in range(100):
            (directory / f"early-{attempt}-{i}").touch()
        with ThreadPoolExecutor() as pool, MASTERS:
            if wait([pool.submit(create, attempt)], timeout=3).not_done:
                continue
            with WORKERS:
                client.kill()
                MASTERS.resume()
                read = pool.submit((SECOND / name / f"logged-{attempt}").read_bytes)
                time.sleep(SILENT_S + 5)
        assert read.result() == DATA
        return
    sys.exit("the client has got no delegation")


def begin_call(pool, fd, function, *args):
    """Returns once the call has finished, or sleeps in the kernel."""
    threads = []

    def run():
        threads.append(threading.get_native_id())
        return function(fd, *args)

    def sleeps(thread):
        words = Path(f"/proc/self/task/{thread}/syscall").read_text().split()
        return words[1:2] == [hex(fd)]

    call = pool.submit(run)
    eventually("a call", lambda: call.done() or any(map(sleeps, threads)))
    return call


def read_beside_append(name):
    """The kernel ignores another node's size while an append of its own waits."""
    (FIRST / name).touch()
    subprocess.run(["goosefs", "fs", "persist", f"/{name}"], check=True)  # it is closed
    appender = os.open(FIRST / name, os.O_WRONLY | os.O_APPEND)
    (SECOND / name).write_bytes(b"closed")
    with ThreadPoolExecutor() as pool, WORKERS:
        append = begin_call(pool, appender, os.write, DATA)
        time.sleep(1)  # nothing shows that the client has taken the request
        reader = os.open(FIRST / name, os.O_RDONLY)
        read = begin_call(pool, reader, os.read, 6)
    assert (append.result(), read.result()) == (len(DATA), b"closed")
    os.close(reader)
    os.close(appender)


def taken_over(name):
    """Two nodes are away until a third overwrites their files. One of the clients is restarted."""
    mounts = (FIRST, SECOND)
    clients = [Frozen(STATE, "fuse", mount) for mount in mounts]
    files = [os.open(m / f"{name}-{m.name}", os.O_CREAT | os.O_WRONLY) for m in mounts]
    for fd in files:
        os.ftruncate(fd, 65 << 20)  # such a file stays open in a pause
        os.fsync(fd)
        os.write(fd, DATA)
    with clients[0], clients[1]:
        for mount in mounts:
            path = STATE / "up" / f"{name}-{mount.name}"
            eventually("a takeover", functools.partial(path.write_text, "other"))
        clients[0].kill()

    for mount, fd in zip(mounts, files):
        try:
            os.close(fd)
            sys.exit(f"{mount.name}: close has not reported the takeover")
        except OSError as error:
            assert error.errno == errno.EIO, f"{mount.name}: {error}"


def closed_lock(name):
    def can_lock():
        with (SECOND / name).open() as other:
            fcntl.flock(other, fcntl.LOCK_EX | fcntl.LOCK_NB)
        return True

    (FIRST / name).touch()
    fd = os.open(FIRST / name, os.O_RDONLY)
    fcntl.flock(fd, fcntl.LOCK_EX)
    with MASTERS:
        os.close(fd)
        await_log("kind=flock")  # the kernel releases the file in the background
    eventually("the lock", can_lock)


CASES = {
    "masters_away": lambda name: idle_file(name, MASTERS),
    "workers_away": lambda name: idle_file(name, WORKERS),
    "refused_write": refused_write,
    "deaf_leader": deaf_leader,
    "deaf_leader_with_batch": deaf_leader_with_batch,
    "read_beside_append": read_beside_append,
    "taken_over": taken_over,
    "closed_lock": closed_lock,
}
for case in sys.argv[2:]:
    print(case, flush=True)
    await_recovery()
    CASES[case](case)
