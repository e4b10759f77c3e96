"""busy_persist.py MOUNT ORIGIN: `fs persist` returns with the state at its start, or a later one."""

import os
import subprocess
import sys
import threading
from concurrent.futures import ProcessPoolExecutor, ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path

MOUNT, ORIGIN = map(Path, sys.argv[1:3])
PERSIST = ["goosefs", "fs", "persist", "--timeout", "5m"]


@contextmanager
def repeating(change, pause_s):
    """Calls change(1), change(2), ... and yields the list of finished calls."""
    done, running, numbers = threading.Event(), threading.Event(), []

    def loop():
        while not done.wait(pause_s):
            change(len(numbers) + 1)
            numbers.append(len(numbers) + 1)
            if len(numbers) == 20:
                running.set()

    with ThreadPoolExecutor() as pool:
        result = pool.submit(loop)
        try:
            assert running.wait(120), result.exception(0)
            yield numbers
        finally:
            done.set()
    result.result()


def persist_beside(change, name, target, pause_s=0.005):
    with repeating(change, pause_s) as numbers:
        before = len(numbers)
        subprocess.run([*PERSIST, target], check=True)
        assert int((ORIGIN / name).read_bytes().split()[-1]) >= before, name
    return numbers


def expect_lines(name, numbers):
    subprocess.run([*PERSIST, f"/{name}"], check=True)
    assert list(map(int, (ORIGIN / name).read_bytes().split())) == numbers, name


def reopened_log():
    def append(n):
        with (MOUNT / "reopened").open("a") as file:
            print(n, file=file)

    expect_lines("reopened", persist_beside(append, "reopened", "/reopened"))


def open_log():
    with (MOUNT / "open").open("w", buffering=1) as file:
        numbers = persist_beside(lambda n: print(n, file=file), "open", "/open", 0.05)
    expect_lines("open", numbers)


def replaced_file():
    """A version is replaced sooner than it can be uploaded."""

    def replace(n):
        (MOUNT / "job/state.tmp").write_text(str(n).rjust(4 << 20))
        (MOUNT / "job/state.tmp").replace(MOUNT / "job/state")

    (MOUNT / "job").mkdir()
    for target in ("/job/state", "/job"):
        persist_beside(replace, "job/state", target, 0)


def renamed_during_walk(name, source, reported):
    """An open file holds the walk, while another one gets an earlier name."""
    tree = MOUNT / name
    tree.mkdir()
    subprocess.run([*PERSIST, f"/{name}"], check=True)

    with (
        (tree / "b").open("wb") as first,
        (MOUNT / source).open("wb") as last,
        repeating(lambda _: os.pwrite(last.fileno(), b"last", 0), 0.05),
    ):
        with repeating(lambda _: os.pwrite(first.fileno(), b"first", 0), 0.05):
            persist = subprocess.Popen(
                [*PERSIST, f"/{name}"], stderr=subprocess.PIPE, text=True
            )
            assert any(f"waiting for /{name}/b" in line for line in persist.stderr)
            (MOUNT / source).rename(tree / "a")
        first.close()
        assert any(f"waiting for /{reported}" in line for line in persist.stderr)
    persist.communicate()
    assert persist.returncode == 0
    assert (ORIGIN / name / "a").read_bytes() == b"last"


def renamed_after_listing():
    renamed_during_walk("listed", "listed/z", "listed/z")


def missed_by_listing():
    renamed_during_walk("missed", "z", "missed/a")


# Not threads: each child process closes its copies of the open files, which ends their writers.
if __name__ == "__main__":
    cases = (
        reopened_log,
        open_log,
        replaced_file,
        renamed_after_listing,
        missed_by_listing,
    )
    with ProcessPoolExecutor(len(cases)) as processes:
        runs = [processes.submit(case) for case in cases]
    for run in runs:
        run.result()
