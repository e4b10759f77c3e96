"""Programs that write until the power fails, and what they must find afterwards.

power_failure.py write DIR RECORDS    writes for ever; RECORDS gets a byte for each finished step
power_failure.py check DIR RECORDS    DIR has what those steps have synced
"""

import contextlib
import os
import random
import sqlite3
import sys
import threading
import time
import traceback

PAGE = 4096
PAGES = 64
LINE = 100
LONG_LINE = 5000  # more than a block, so each append needs an allocation


def content(seed, size):
    return random.Random(seed).randbytes(size)


def read(path):
    with open(path, "rb") as file:
        return file.read()


def write(path, data, mode="wb", sync=True):
    with open(path, mode) as file:
        file.write(data)
        file.flush()
        if sync:
            os.fsync(file.fileno())


def sync_directory(path):
    fd = os.open(path, os.O_RDONLY)
    os.fsync(fd)
    os.close(fd)


def numbered(n, size):
    return b"%9d\n" % n + content(n, size - 10)


def discard(path):
    """The worker may have lost all of a file that was never synced."""
    with contextlib.suppress(FileNotFoundError):
        os.remove(path)


def check_resumable(log, synced):
    """The log has its final length only once the masters have closed it."""
    assert read(log).startswith(synced)
    write(log, b"resumed", "ab")
    found = read(log)
    assert found.startswith(synced) and found.endswith(b"resumed")


class NewFiles:
    """Each is synced once."""

    def step(self, top, n):
        write(f"{top}/{n}", content(n, 1 + n * 7919 % 200_000))

    def check(self, top, steps):
        discard(f"{top}/{steps}")
        for n in range(steps):
            assert read(f"{top}/{n}") == content(n, 1 + n * 7919 % 200_000), n


class Checkpoint:
    """Is replaced by rename."""

    SIZE = 3_000_000

    def step(self, top, n):
        write(f"{top}/next", numbered(n, self.SIZE))
        os.rename(f"{top}/next", f"{top}/latest")
        sync_directory(top)

    def check(self, top, steps):
        discard(f"{top}/next")
        found = read(f"{top}/latest")
        assert found in (numbered(steps - 1, self.SIZE), numbered(steps, self.SIZE))


class Log:
    """Is opened for each line."""

    def step(self, top, n):
        write(f"{top}/log", numbered(n, LINE), "ab")

    def check(self, top, steps):
        found = read(f"{top}/log")
        assert found[: steps * LINE] == b"".join(
            numbered(n, LINE) for n in range(steps)
        )


class OpenLog:
    """Stays open. A child's exit tells the masters of its unsynced lines."""

    FIRST = content(0, 2 << 20)

    def step(self, top, n):
        if n == 0:
            self.fd = os.open(f"{top}/log", os.O_WRONLY | os.O_CREAT)
            os.write(self.fd, self.FIRST)
            os.fsync(self.fd)
        os.write(self.fd, numbered(n, LINE))
        os.close(os.dup(self.fd))

    def check(self, top, _steps):
        check_resumable(f"{top}/log", self.FIRST)


class ShellLog:
    """Is synced once. Later lines are appended as by `>>`, too slowly for one writer."""

    def step(self, top, n):
        write(f"{top}/log", numbered(n, LONG_LINE), "ab", sync=n == 0)
        time.sleep(0.2)

    def check(self, top, _steps):
        check_resumable(f"{top}/log", numbered(0, LONG_LINE))


class Pages:
    """Are overwritten in place."""

    def step(self, top, n):
        fd = os.open(f"{top}/pages", os.O_WRONLY | os.O_CREAT)
        os.pwrite(fd, numbered(n, PAGE), n % PAGES * PAGE)
        os.fsync(fd)
        os.close(fd)

    def check(self, top, steps):
        found = read(f"{top}/pages")
        # The next step may have torn the oldest page.
        for n in range(max(0, steps - PAGES + 1), steps):
            assert found[n % PAGES * PAGE :][:PAGE] == numbered(n, PAGE), n


class Database:
    def __init__(self, journal_mode):
        self.journal_mode = journal_mode
        self.connection = None

    def step(self, top, n):
        if self.connection is None:
            self.connection = sqlite3.connect(f"{top}/db", isolation_level=None)
            self.connection.execute(f"pragma journal_mode={self.journal_mode}")
            self.connection.execute("pragma synchronous=extra")
            self.connection.execute(
                "create table t (n integer primary key, value blob)"
            )
        self.connection.execute("insert into t values (?, ?)", (n, content(n, 2000)))

    def check(self, top, steps):
        discard(f"{top}/db-shm")
        # The former mount's locks last until it has been silent for a minute.
        connection = sqlite3.connect(f"{top}/db", timeout=120)
        assert connection.execute("pragma integrity_check").fetchall() == [("ok",)]
        rows = connection.execute(
            "select * from t where n < ? order by n", (steps,)
        ).fetchall()
        assert rows == [(n, content(n, 2000)) for n in range(steps)]
        connection.close()


PROGRAMS = {
    "new-files": NewFiles(),
    "checkpoint": Checkpoint(),
    "log": Log(),
    "open-log": OpenLog(),
    "shell-log": ShellLog(),
    "pages": Pages(),
    "wal": Database("wal"),
    "rollback": Database("delete"),
}


def run(program, top, record):
    try:
        os.makedirs(top)
        for n in range(sys.maxsize):
            program.step(top, n)
            write(record, b".", "ab", sync=False)
    except Exception:  # noqa: BLE001, a forked child must not return
        traceback.print_exc()
        os._exit(1)


def main(command, directory, records):
    for name in PROGRAMS:  # so a program without a step shows
        write(f"{records}/{name}", b"", "ab", sync=False)
    for name, program in PROGRAMS.items():
        top, record = f"{directory}/{name}", f"{records}/{name}"
        if command == "write":
            threading.Thread(target=run, args=(program, top, record)).start()
        else:
            program.check(top, os.path.getsize(record))


main(*sys.argv[1:])
