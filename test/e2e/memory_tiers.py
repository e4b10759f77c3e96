"""memory_tiers.py MOUNT OTHER_MOUNT ORIGIN: what the origin has at the moment when a sync returns."""

import errno
import os
import sys
import threading
from pathlib import Path

MOUNT, OTHER, ORIGIN = map(Path, sys.argv[1:])


def create(name, flags=0):
    return os.open(MOUNT / name, os.O_WRONLY | os.O_CREAT | flags)


def growing_file_in_a_new_directory():
    (MOUNT / "run/1").mkdir(parents=True)
    fd = create("run/1/log")
    for count, sync in enumerate([os.fsync, os.fdatasync] * 3, 1):
        os.write(fd, b"line\n")
        sync(fd)
        assert (ORIGIN / "run/1/log").read_bytes() == b"line\n" * count
    os.close(fd)


def synchronous_write():
    fd = create("sync", os.O_SYNC)
    os.write(fd, b"at once")
    assert (ORIGIN / "sync").read_bytes() == b"at once"
    os.close(fd)


def closed_file_through_a_reader():
    for mount in (MOUNT, OTHER):
        (MOUNT / "closed").write_bytes(bytes(mount))
        with (mount / "closed").open("rb") as reader:
            os.fsync(reader.fileno())
        assert (ORIGIN / "closed").read_bytes() == bytes(mount)


def file_that_would_stay_in_the_cache():
    (MOUNT / "kept").mkdir()
    os.setxattr(MOUNT / "kept", "user.goosefs.writetype", b"MUST_CACHE")
    fd = create("kept/file")
    os.write(fd, b"synced")
    os.fsync(fd)
    assert (ORIGIN / "kept/file").read_bytes() == b"synced"
    os.close(fd)


def file_that_gets_its_name_later():
    fd = os.open(MOUNT, os.O_TMPFILE | os.O_WRONLY)
    os.write(fd, b"unnamed")
    os.fsync(fd)
    os.link(f"/proc/self/fd/{fd}", MOUNT / "linked", follow_symlinks=True)
    assert (ORIGIN / "linked").read_bytes() == b"unnamed"
    os.close(fd)


def file_that_another_thread_keeps_writing():
    fd = create("busy", os.O_APPEND)
    done = threading.Event()

    def append():
        while not done.is_set():
            os.write(fd, b".")

    thread = threading.Thread(target=append)
    thread.start()
    try:
        for mark in (b"a", b"b", b"c"):
            os.write(fd, mark)
            os.fsync(fd)
            assert mark in (ORIGIN / "busy").read_bytes()
    finally:
        done.set()
        thread.join()
    os.close(fd)


def file_that_the_origin_refuses():
    (MOUNT / "refused").mkdir()
    fd = create("refused/file")
    os.fsync(fd)
    os.write(fd, b"refused")
    target = ORIGIN / "refused"
    assert os.spawnlp(os.P_WAIT, "mount", "mount", "-o", "bind,ro", target, target) == 0
    try:
        os.fsync(fd)
    except OSError as error:
        assert error.errno == errno.EIO
    else:
        sys.exit("fsync has succeeded")
    finally:
        os.spawnlp(os.P_WAIT, "umount", "umount", "-l", target)
    os.close(fd)


growing_file_in_a_new_directory()
synchronous_write()
closed_file_through_a_reader()
file_that_would_stay_in_the_cache()
file_that_gets_its_name_later()
file_that_another_thread_keeps_writing()
file_that_the_origin_refuses()
