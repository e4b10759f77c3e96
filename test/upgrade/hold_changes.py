"""Makes changes while masters and workers are stopped: hold_changes.py MOUNT NATIVE_DIR MASTER_PIDS WORKER_PIDS

Prints "held" when the mount has acknowledged them, and leaves the servers stopped. One file stays open until SIGTERM.
NATIVE_DIR gets the same changes.
"""

import itertools
import os
import signal
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

MOUNT, NATIVE = Path(sys.argv[1]), Path(sys.argv[2])
MASTERS, WORKERS = ([int(pid) for pid in pids.split()] for pids in sys.argv[3:5])


def send(pids, number):
    for pid in pids:
        os.kill(pid, number)


def change(top, stop):
    """Returns the open file. A client needs some changes in quick succession to get a delegation, and to gather writes."""
    top.mkdir()
    for n in range(20):
        (top / f"early-{n}").write_text(f"early {n}")
    fd = os.open(top / "open", os.O_WRONLY | os.O_CREAT)
    stop(MASTERS)
    for n in range(5):
        (top / f"logged-{n}").write_text(f"logged {n}")
    (top / "early-0").rename(top / "renamed")
    (top / "early-1").unlink()
    for n in range(20):
        os.write(fd, b"early %d\n" % n)
    stop(WORKERS)
    for n in range(20):
        os.write(fd, b"gathered %d\n" % n)
    return fd


def close(fd):
    os.write(fd, b"last\n")
    os.fsync(fd)
    os.close(fd)


signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
with ThreadPoolExecutor(1) as pool:
    # On a busy machine a call may come too late to be delegated or gathered. It then waits for the servers.
    for attempt in itertools.count():
        close(change(NATIVE / str(attempt), lambda _: None))
        changes = pool.submit(
            change, MOUNT / str(attempt), lambda pids: send(pids, signal.SIGSTOP)
        )
        waited = False
        while True:
            try:
                file = changes.result(timeout=1)
                break
            except TimeoutError:
                waited = True
                send(MASTERS + WORKERS, signal.SIGCONT)
        if not waited:
            break
        send(MASTERS + WORKERS, signal.SIGCONT)
        close(file)

print("held", flush=True)
signal.sigwait([signal.SIGTERM])
close(file)
