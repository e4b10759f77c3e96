"""removed_open.py DIRECTORY: files lose their names while they are open."""

import os
import stat
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

TOP = Path(sys.argv[1])


def change_after_rmdir(directory):
    directory.mkdir()
    (directory / "file").write_text("data")
    handle = os.open(directory, os.O_RDONLY)
    with (directory / "file").open() as file:
        (directory / "file").unlink()
        directory.rmdir()
        assert os.fstat(handle).st_nlink == 0
        os.close(handle)
        os.fchmod(file.fileno(), 0o600)
        with (TOP / "synced").open("w") as other:
            os.fsync(other.fileno())
        assert stat.S_IMODE(os.fstat(file.fileno()).st_mode) == 0o600


def close_while_replaced(pool):
    (TOP / "draft").write_text("new")
    file = (TOP / "final").open()
    renamed = pool.submit((TOP / "draft").rename, TOP / "final")
    os.statvfs(TOP)  # about as long as the rename takes to begin
    file.close()
    renamed.result()


def close_during_rmdir(pool, directory):
    directory.mkdir()
    (directory / "file").write_text("data")
    file = (directory / "file").open()
    (directory / "file").unlink()
    removed = pool.submit(directory.rmdir)
    os.statvfs(TOP)
    file.close()
    removed.result()


def stat_after_removal(path, make, remove, flags):
    make(path)
    handle = os.open(path, flags)
    before = os.fstat(handle)
    remove(path)
    after = os.fstat(handle)
    assert (after.st_nlink, after.st_mode, after.st_size) == (
        0,
        before.st_mode,
        before.st_size,
    )
    os.close(handle)


stat_after_removal(
    TOP / "file", lambda path: path.write_text("data"), Path.unlink, os.O_PATH
)
stat_after_removal(TOP / "empty", Path.mkdir, Path.rmdir, os.O_RDONLY)
(TOP / "final").write_text("old")
with ThreadPoolExecutor(1) as threads:
    for _ in range(500):
        close_while_replaced(threads)
    for _ in range(50):
        close_during_rmdir(threads, TOP / "emptied")
for n in range(20):
    change_after_rmdir(TOP / f"directory{n}")
