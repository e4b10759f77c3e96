# Two nodes: an open reader sees its own node's change on top of the other node's edit, and both nodes see a true ctime.
# shellcheck shell=bash

. script/lib/writable.sh

mkdir -p "$ORIGIN"
start_writable "file://$ORIGIN"

expect "the ctime of files whose mtime was set while they were open" timeout 300 python3 - "$STATE/first" "$STATE/second" <<'PYTHON'
import os, sys, time

begin = time.time() - 1
mtimes = [1, 4_000_000_000] * 5
for delegated in (True, False):
    for number, mtime in enumerate(mtimes):
        if not delegated:
            open(f"{sys.argv[2]}/contender-{number}", "x").close()
        with open(f"{sys.argv[1]}/dated-{number}", "ab", buffering=0) as file:
            file.write(b"as cp -p")
            os.utime(file.fileno(), (mtime, mtime))
            assert begin < os.fstat(file.fileno()).st_ctime < time.time() + 1, mtime
    for mount in sys.argv[1:]:
        for number, mtime in enumerate(mtimes):
            found = os.stat(f"{mount}/dated-{number}")
            assert found.st_mtime == mtime and begin < found.st_ctime < time.time() + 1, (mount, found)
PYTHON

expect "the present content" timeout 300 python3 - "$STATE/first" "$STATE/second" <<'PYTHON'
import errno, itertools, os, pathlib, sys

def change(fd, how, text):
    if how == "rewrite":
        os.truncate(fd, 0)
    if isinstance(how, int):
        os.truncate(fd, how)
    else:
        os.write(fd, text)
    os.close(fd)

def open_for(path, how):
    return os.open(path, os.O_WRONLY | (os.O_APPEND if how == "append" else 0))

changes = ("append", "edit", "rewrite", 0, 5, 10, 30)
for number, case in enumerate(itertools.product(changes, changes, (False, True))):
    remote, local, reopens = case
    here, there, model = (pathlib.Path(d, f"file-{number}") for d in (*sys.argv[1:], os.path.dirname(sys.argv[1])))
    for first, second in ((model, model), (here, there)):
        first.write_bytes(b"0123456789")
        with open(first, "rb", buffering=0) as reader:
            writer = open_for(first, local)
            reader.read()
            change(open_for(second, remote), remote, b"abcdefghij")
            change(writer, local, b"XY")
            if not reopens:
                os.posix_fadvise(reader.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
                try:
                    found = os.pread(reader.fileno(), 99, 0)
                except OSError as error:
                    found = error.errno
                replaced = remote in ("rewrite", 0, 5) and found in (errno.ESTALE, b"0123456789")
                assert found == model.read_bytes() or replaced, (case, found)
            assert first.read_bytes() == second.read_bytes() == model.read_bytes(), case
PYTHON
expect "an end" goosefs down --volumes --discard-unsaved
