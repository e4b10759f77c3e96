"""shared_log.py STATE: the first mount appends in a loop, until the second has had its turns."""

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


share("large", 2 << 20, 0, 20)
share("small", 1, 0, 20)
share("held", 1, 1, 1)
