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
    with (directory / "file").open() as file:
        (directory / "file").unlink()
        directory.rmdir()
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


(TOP / "final").write_text("old")
with ThreadPoolExecutor(1) as threads:
    for _ in range(500):
        close_while_replaced(threads)
for n in range(20):
    change_after_rmdir(TOP / f"directory{n}")
