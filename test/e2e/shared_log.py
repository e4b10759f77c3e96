"""shared_log.py STATE: the first mount reopens files in a loop, while other mounts use them."""

import os
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

STATE = Path(sys.argv[1])
TURNS = 5


def share(name, size, hold_s, lead):
    """Before each turn, the loop opens the file `lead` times. A starved append fails with EBUSY."""
    first, second = STATE / "first" / name, STATE / "second" / name
    first.write_bytes(b"." * size)
    done, opened = threading.Event(), threading.Event()

    def loop():
        count = 0
        while not done.is_set():
            with first.open("ab", buffering=0) as file:
                count += file.write(b"1")
                opened.set()
                done.wait(hold_s)
        return count

    with ThreadPoolExecutor() as pool:
        appended = pool.submit(loop)
        try:
            for _ in range(TURNS):
                for _ in range(lead):
                    opened.clear()
                    assert opened.wait(120), appended.exception(0)
                with second.open("ab") as file:
                    file.write(b"2")
        finally:
            done.set()

    for path in (first, second):
        found = bytes(sorted(path.read_bytes()))
        assert found == b"." * size + b"1" * appended.result() + b"2" * TURNS, path


def read_after_bursts(size):
    """Edits that keep the size must not go unnoticed by a mount that has cached the file."""
    name = f"read-{size}"
    (STATE / "first" / name).write_bytes(bytes(size))
    want = bytearray(size)

    def change(mode, data):
        with (STATE / "first" / name).open(mode) as file:
            want[file.tell() : file.tell() + len(data)] = data
            file.write(data)

    for n, mode in enumerate(["ab", "ab", "r+b", "r+b", "ab", "wb", "wb"], 1):
        for _ in range(6):
            change(mode, bytes([n]) * (len(want) if mode == "wb" else 1))
        for mount in ("read-only", "second"):
            assert (STATE / mount / name).read_bytes() == want, (mount, name, n, mode)


def read_before_header():
    with (STATE / "first/header").open("wb", buffering=0) as file:
        file.write(b"....body")
        os.fsync(file.fileno())
        assert (STATE / "read-only/header").read_bytes() == b"....body"
        os.pwrite(file.fileno(), b"head", 0)
    assert (STATE / "read-only/header").read_bytes() == b"headbody"


def date_after_last_write():
    """A writer that ends without another change keeps the date that another node has set."""
    with (STATE / "first/dated").open("ab", buffering=0) as file:
        file.write(b"line")
        os.fsync(file.fileno())
        os.utime(STATE / "second/dated", (9, 9))
    for mount in ("first", "second"):
        assert (STATE / mount / "dated").stat().st_mtime == 9, mount


def chmod_after_burst():
    for _ in range(30):
        with (STATE / "first/mode").open("ab") as file:
            file.write(b"line")
    (STATE / "second/mode").chmod(0o604)
    assert (STATE / "first/mode").stat().st_mode & 0o777 == 0o604


chmod_after_burst()
date_after_last_write()
read_before_header()
read_after_bursts(10)
read_after_bursts(2 << 20)
share("large", 2 << 20, 0, 20)
share("small", 1, 0, 20)
share("held", 1, 1, 1)
