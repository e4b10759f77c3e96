"""signals.py STATE: a program gets signals while its changes wait.

A handler with SA_RESTART never sees EINTR on a local disk. Go and Python repeat a call after EINTR, so a change that goes on
behind that error happens twice.
"""

import contextlib
import ctypes
import errno
import os
import signal
import subprocess
import sys
import threading
from pathlib import Path

from frozen import Frozen

STATE = Path(sys.argv[1])
FIRST, SECOND = STATE / "first", STATE / "second"
STALL_S = 1.5  # above the age at which the client gives up an interrupted read
LIBC = ctypes.CDLL(None, use_errno=True)
SERVERS = Frozen(STATE, "master|worker")


def call(name, *args):
    """The errno's name, without Python's retry."""
    failed = getattr(LIBC, name)(*args) < 0
    return errno.errorcode[ctypes.get_errno()] if failed else "ok"


@contextlib.contextmanager
def signalled():
    signal.signal(signal.SIGALRM, lambda *_: None)
    signal.siginterrupt(signal.SIGALRM, False)
    signal.setitimer(signal.ITIMER_REAL, 0.05, 0.05)
    try:
        yield
    finally:
        signal.setitimer(signal.ITIMER_REAL, 0)


@contextlib.contextmanager
def stalled():
    end = threading.Timer(STALL_S, SERVERS.resume)
    with SERVERS, signalled():
        end.start()
        yield
        end.join()


def by_descriptor(name):
    fd = os.open(FIRST / name, os.O_CREAT | os.O_WRONLY)
    size = ctypes.c_long(1 << 16)  # too large for a write buffer
    calls = [("write", bytes(size.value), size), ("ftruncate", size)]
    calls += [("fchmod", 0o600), ("fsync",), ("close",)]
    results = []
    for function, *args in calls:
        os.write(fd, b"data")
        with stalled():
            results.append(call(function, fd, *args))
    return results, ["ok"] * len(calls)


def by_path(name):
    """A lookup may get EINTR, but then nothing is removed. Repeated ones lease the directory."""
    (FIRST / name).touch()
    for _ in range(100):
        os.listdir(FIRST)
    with stalled():
        while (result := call("unlink", bytes(FIRST / name))) == "EINTR":
            pass
    return result, "ok"


def cancelled_overwrite(name):
    """Ctrl-C ends the wait for another node's writer, whose file stays."""
    size = 65 << 20  # such a file stays open in a pause
    with (SECOND / name).open("wb", buffering=0) as file:
        file.truncate(size)
        with signalled():
            result = call("open", bytes(FIRST / name), os.O_WRONLY | os.O_TRUNC)
    with (FIRST / name).open("ab") as file:  # queues behind an open that goes on
        file.write(b"x")
    return (result, (SECOND / name).stat().st_size), ("EINTR", size + 1)


def cancelled_append(name):
    """Without O_TRUNC the first write waits, and not the open."""
    size = 65 << 20
    with (SECOND / name).open("wb", buffering=0) as file:
        file.truncate(size)
        with (FIRST / name).open("ab") as log, signalled():
            result = call("write", log.fileno(), b"x", ctypes.c_long(1))
    return (result, (SECOND / name).stat().st_size), ("EINTR", size)


def cancelled_behind_another(name):
    """The same for opens that queue behind another one of their node."""
    size = 65 << 20
    with (SECOND / name).open("wb", buffering=0) as file:
        file.truncate(size)
        ahead = subprocess.Popen(
            ["sh", "-c", 'echo; echo >>"$0"', FIRST / name], stdout=subprocess.PIPE
        )
        ahead.stdout.readline()
        with signalled():
            results = {
                call("open", bytes(FIRST / name), flags)
                for flags in (os.O_RDWR | os.O_TRUNC, os.O_WRONLY | os.O_TRUNC)
            }
    found = (results, ahead.wait(), (SECOND / name).stat().st_size)
    return found, ({"EINTR"}, 0, size + 1)


def passes(case):
    found, expected = case(case.__name__)
    print(f"{case.__name__}: {found}, expected {expected}", flush=True)
    return found == expected


CASES = [
    by_path,
    by_descriptor,
    cancelled_overwrite,
    cancelled_append,
    cancelled_behind_another,
]
failed = [case for case in CASES if not passes(case)]
sys.exit(1 if failed else 0)
