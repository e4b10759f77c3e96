"""Writes files in which a lost write stays visible, until SIGTERM: ledger.py MOUNT OTHER_MOUNT NATIVE_DIR SEED

Each file gets few writes, so later writes seldom cover earlier ones. NATIVE_DIR gets what the mount has acknowledged.
"""

import itertools
import os
import random
import signal
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

MOUNTS = Path(sys.argv[1]), Path(sys.argv[2])
NATIVE = Path(sys.argv[3])
WRITES_PER_OPEN = (2, 10, 60, 60, 300, 300)  # at most; one thread for each
STOP = threading.Event()


def check(path, model):
    found = path.read_bytes()
    if found != model:
        at = len(os.path.commonprefix([found, bytes(model)]))
        raise AssertionError(
            f"{len(found)} bytes for {len(model)}, differing from {at}"
        )


def change(fd, model, rng):
    data = rng.randbytes(rng.choice((30, 700, 5000)))
    at = len(model) if rng.random() < 0.6 else rng.randint(0, len(model))
    assert os.pwrite(fd, data, at) == len(data)
    model[at : at + len(data)] = data
    if rng.random() < 0.1:
        os.fsync(fd)


def write_file(name, most, rng):
    model = bytearray()
    for session in range(rng.randint(1, 3)):
        mount = rng.choice(MOUNTS) if session > 0 else MOUNTS[0]
        with open(mount / name, "r+b" if session > 0 else "xb", buffering=0) as file:
            for _ in range(rng.randint(1, most)):
                change(file.fileno(), model, rng)
                STOP.wait(rng.choice((0, 0.02)))
        if rng.random() < 0.3:
            check(rng.choice(MOUNTS) / name, model)
    (NATIVE / name).write_bytes(model)


def write_files(number, most):
    rng = random.Random(f"{sys.argv[4]}-{number}")
    for top in MOUNTS[0], NATIVE:
        (top / str(number)).mkdir()
    for count in itertools.count():
        name = f"{number}/{count}"
        try:
            write_file(name, most, rng)
        except (OSError, AssertionError) as error:
            print(f"WRONG {name} at {time.strftime('%T')}: {error}", flush=True)
            raise
        if STOP.is_set():
            return count + 1


signal.signal(signal.SIGTERM, lambda *_: STOP.set())
with ThreadPoolExecutor(len(WRITES_PER_OPEN)) as pool:
    print("files:", sum(pool.map(write_files, itertools.count(), WRITES_PER_OPEN)))
