"""removal_races.py DIRECTORY [VIEW]: processes use a name in VIEW while another one replaces it."""

import collections
import multiprocessing
import os
import sys
from pathlib import Path

TOP = Path(sys.argv[1])
VIEW = Path(sys.argv[-1])
ROUNDS = 150
USERS = 3


def replace_file(path):
    (TOP / "draft").write_text("data")
    (TOP / "draft").rename(path)


def replace_link(path):
    (TOP / "draft").symlink_to("target")
    (TOP / "draft").rename(path)


def create_and_unlink(path):
    path.touch()
    path.unlink()


def read(path):
    assert path.read_text() == "data"


def append(path):
    with path.open("a") as file:
        file.write("more")


def edit(path):
    with path.open("r+") as file:
        file.write("D")
        file.seek(0)
        assert file.read() == "Data"


def stat(path):
    assert path.stat().st_size == len("data")


def follow(path):
    assert path.readlink() == Path("target")


def repeat(use, path, done, results):
    seen = collections.Counter()
    while not seen or not done.wait(0.002):
        try:
            use(path)
            seen["ok"] += 1
        except (OSError, AssertionError) as error:
            seen[repr(error)] += 1
    results.put(seen)


def race(replace, use):
    name = f"{replace.__name__}-{use.__name__}"
    context = multiprocessing.get_context("fork")
    done, results = context.Event(), context.Queue()
    replace(TOP / name)
    for _ in range(USERS):
        context.Process(
            target=repeat, args=(use, VIEW / name, done, results), daemon=True
        ).start()
    for _ in range(ROUNDS):
        replace(TOP / name)
    done.set()
    seen = sum((results.get() for _ in range(USERS)), collections.Counter())
    print(name, dict(seen), flush=True)
    return set(seen) == {"ok"}


RACES = [(replace_file, read), (replace_file, stat), (replace_link, follow)]
if VIEW == TOP:
    RACES += [(replace_file, append), (replace_file, edit), (replace_file, os.utime)]
    RACES += [(create_and_unlink, append)]
failed = [pair for pair in RACES if not race(*pair)]
sys.exit(1 if failed else 0)
