"""Directories that one machine moves while another one knows them, through two mounts of one data set. What the second
one does next has to succeed, also while others there rename between directories, which takes a lock of the kernel.

    moved_directories.py ROUNDS FIRST SECOND
"""
import errno
import os
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

ROUNDS, FIRST, SECOND = int(sys.argv[1]), *sys.argv[2:4]
for name in ("from/d", "to", "other", "x", "y"):
    os.makedirs(f"{FIRST}/moves/{name}")
here, there = f"{SECOND}/moves", f"{FIRST}/moves"


def put(path, text):
    with open(path, "w") as file:
        file.write(text)


def get(path):
    with open(path) as file:
        return file.read()


def rename_unseen():
    """rename(2) holds the lock itself while the kernel finds out where the directory is."""
    for _ in range(ROUNDS):
        os.stat(f"{here}/from/d")
        os.rename(f"{there}/from/d", f"{there}/to/d")
        os.rename(f"{here}/to/d", f"{here}/other/d")
        os.rename(f"{there}/other/d", f"{there}/from/d")


def use_while_others_rename():
    ended = threading.Event()
    put(f"{there}/from/d/file", "text")
    put(f"{there}/x/file", "")

    def rename_always():
        while not ended.is_set():
            os.rename(f"{here}/x/file", f"{here}/y/file")
            os.rename(f"{here}/y/file", f"{here}/x/file")

    others = threading.Thread(target=rename_always)
    others.start()
    try:
        for number in range(ROUNDS):
            for old, new in (("from/d", "to/d"), ("to/d", "from/d")):
                os.rename(f"{there}/{old}", f"{there}/{new}")
                new = f"{here}/{new}"
                [os.stat, get, lambda path: put(path, "text")][number % 3](f"{new}/file")
                os.mkdir(f"{new}/made")
                os.rmdir(f"{new}/made")
    finally:
        ended.set()
        others.join()


def stay_inside():
    """Who is in a directory goes on."""
    os.chdir(f"{here}/from/d")
    for number, (old, new) in enumerate((("from/d", "to/d"), ("to/d", "other/d"))):
        os.rename(f"{there}/{old}", f"{there}/{new}")
        assert "file" in os.listdir(f"{here}/{new}")
        put(f"inside{number}", new)
        assert get(f"{there}/{new}/inside{number}") == new
        assert get(f"{here}/{new}/inside{number}") == new
        assert os.stat(".").st_ino == os.stat(f"{here}/{new}").st_ino


def change_by_both_paths():
    """The kernel has the working directory and its new path as two directories. Each sees the changes through the other."""
    for number in range(2):
        old, new = f"both{number}", f"both{number}.moved"
        os.mkdir(f"{there}/{old}")
        os.chdir(f"{here}/{old}")
        os.rename(f"{there}/{old}", f"{there}/{new}")
        paths = (".", f"{here}/{new}")
        writes, renames = paths[::-1] if number else paths
        ends = time.monotonic() + 4  # the kernel caches names only once the other machine has left the directory alone
        while time.monotonic() < ends:
            put(f"{writes}/draft", "first")
            os.rename(f"{renames}/draft", f"{renames}/final")
            put(f"{writes}/draft", "second")
            assert get(f"{renames}/final") == "first", f"a write through {writes} went to the renamed file"
        for mode, (changes, looks) in ((0o700, paths), (0o750, paths[::-1])):
            os.stat(looks)
            os.chmod(changes, mode)
            assert os.stat(looks).st_mode & 0o777 == mode, f"{looks} has the old mode"


def append_by_both_paths():
    """The kernel locks each node of a directory by itself, so two calls create one file at once."""
    os.mkdir(f"{there}/logs")
    os.chdir(f"{here}/logs")
    os.rename(f"{there}/logs", f"{there}/logs.moved")
    files = 100
    together = threading.Barrier(2, timeout=60)

    def append(path):
        for number in range(files):
            together.wait()
            with open(f"{path}/{number}", "ab", 0) as file:
                file.write(b"line\n")

    with ThreadPoolExecutor(2) as pool:
        list(pool.map(append, (".", f"{here}/logs.moved")))
    for number in range(files):
        assert get(f"{there}/logs.moved/{number}") == "line\nline\n", f"file {number} lacks an append"


def outcome(call, *args):
    try:
        call(*args)
    except OSError as error:
        return errno.errorcode[error.errno]
    return 0


def stay_in_removed():
    """It is empty, and nothing can be made there, as on a local disk."""
    os.mkdir(f"{here}/removed")
    os.chdir(f"{here}/removed")
    os.rmdir(f"{there}/removed")
    assert os.listdir(".") == []
    assert os.stat(".").st_nlink == 0
    assert subprocess.run(["ls"], capture_output=True, check=True).stdout == b""
    for call in ((os.stat, "x"), (put, "x", ""), (os.mkdir, "x"), (os.symlink, "to", "x"), (os.mkfifo, "x"),
                 (os.link, f"{here}/x/file", "x"), (get, "x"), (os.unlink, "x")):
        assert outcome(*call) == "ENOENT", (call, outcome(*call))


def read_removed():
    """A walk has opened the directory, and another machine removes it."""
    os.mkdir(f"{here}/walked")
    with os.scandir(f"{here}/walked") as entries:
        os.rmdir(f"{there}/walked")
        assert list(entries) == []


def use_made_anew():
    """Another directory has the name of one that was removed."""
    os.mkdir(f"{here}/anew")
    for number in range(ROUNDS):
        assert os.listdir(f"{here}/anew") == []
        os.rmdir(f"{there}/anew")
        os.mkdir(f"{there}/anew")
        os.chdir(here)
        path = (f"{here}/anew/x", "anew/x")[number % 2]
        [lambda: put(path, ""), lambda: os.mkdir(path), lambda: os.symlink("to", path)][number % 3]()
        (os.rmdir if number % 3 == 1 else os.unlink)(path)


rename_unseen()
use_while_others_rename()
stay_inside()
change_by_both_paths()
append_by_both_paths()
stay_in_removed()
read_removed()
use_made_anew()
print(f"{ROUNDS} rounds of moved directories")
