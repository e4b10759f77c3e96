"""unnamed.py FIRST SECOND ORIGIN: files of O_TMPFILE, made on FIRST."""

import errno
import os
import re
import subprocess
import sys
import threading
import time

from client_kill import kill_client

first, second, origin = sys.argv[1:]


def create(directory, data, flags=os.O_RDWR):
    os.makedirs(f"{first}/{directory}", exist_ok=True)
    fd = os.open(f"{first}/{directory}", os.O_TMPFILE | flags, 0o640)
    os.write(fd, data)
    return fd


def link(fd, name):
    # Only with a directory's descriptor does Python call linkat(2), which follows the link in /proc.
    os.link(
        f"/proc/self/fd/{fd}", f"{first}/{name}", src_dir_fd=fd, follow_symlinks=True
    )


def refused(code, call, *args):
    try:
        call(*args)
    except OSError as error:
        return error.errno == code
    return False


def read(path):
    try:
        with open(path, "rb") as f:
            return f.read()
    except FileNotFoundError:
        return None


def wait_for(what, holds):
    end = time.monotonic() + 90
    while not holds():
        assert time.monotonic() < end, what
        time.sleep(0.05)


def unnamed_at_masters():
    """The walk comes first, since it recalls the delegations."""
    named = 1 + sum(len(dirs) + len(files) for _, dirs, files in os.walk(second))
    page = re.search(
        r"http://\S+/", subprocess.check_output(["goosefs", "ps"], text=True)
    )[0]
    metrics = subprocess.check_output(["curl", "-fsS", f"{page}metrics"], text=True)
    return (
        int(re.search(r"^goosefs_master_inodes (\d+)", metrics, re.MULTILINE)[1])
        - named
    )


def scratch():
    """close(2) of a duplicate ends the writer of a small file, after which a named one would be uploaded."""
    fd = create("scratch", b"secret")
    os.close(os.dup(fd))
    status = os.fstat(fd)
    assert (status.st_nlink, status.st_size, status.st_mode & 0o777) == (0, 6, 0o640), (
        status
    )
    assert os.listdir(f"{first}/scratch") == os.listdir(f"{second}/scratch") == []
    wait_for("the unnamed file at the masters", lambda: unnamed_at_masters() == 1)

    with open(f"{first}/scratch/later", "wb") as f:
        f.write(b"later")
    wait_for(
        "a later file at the origin",
        lambda: read(f"{origin}/scratch/later") == b"later",
    )
    subprocess.run(
        ["goosefs", "fs", "persist", "/"], check=True, stdout=subprocess.DEVNULL
    )
    assert os.listdir(f"{origin}/scratch") == ["later"], os.listdir(f"{origin}/scratch")

    os.write(fd, b" and more")
    os.fsync(fd)
    assert os.pread(fd, 99, 0) == read(f"/proc/self/fd/{fd}") == b"secret and more"
    os.close(fd)


def linked():
    for name, ended in ("open", False), ("ended", True):
        fd = create("from", b"one", os.O_WRONLY)
        os.fchmod(fd, 0o604)
        if ended:
            os.close(os.dup(fd))
        assert refused(errno.EEXIST, link, fd, "from")
        link(fd, name)
        assert (
            os.fstat(fd).st_nlink == 1
            and os.stat(f"{second}/{name}").st_ino == os.fstat(fd).st_ino
        )
        if not ended:
            os.write(fd, b" two")
        os.close(fd)
        want = b"one" if ended else b"one two"
        assert (
            read(f"{second}/{name}") == want
            and os.stat(f"{second}/{name}").st_mode & 0o777 == 0o604
        )
        wait_for(
            f"{name} at the origin",
            lambda name=name, want=want: read(f"{origin}/{name}") == want,
        )
    os.rmdir(f"{second}/from")


def second_name():
    fd = create("twice", b"one")
    link(fd, "twice/a")
    link(fd, "twice/b")
    assert os.fstat(fd).st_nlink == 2
    os.close(fd)
    assert (
        sorted(os.listdir(f"{first}/twice")) == ["a", "b"]
        and read(f"{second}/twice/b") == b"one"
    )


def never_linked():
    fd = create("exclusive", b"one", os.O_RDWR | os.O_EXCL)
    assert refused(errno.ENOENT, link, fd, "exclusive/a")
    os.close(fd)


def removed_directory():
    fd = create("removed", b"one")
    os.rmdir(f"{second}/removed")
    link(fd, "rescued")
    os.close(fd)
    assert read(f"{second}/rescued") == b"one"


def written_through():
    """close(2) waits for the origin only if the file has a name."""
    os.mkdir(f"{first}/through")
    os.setxattr(f"{first}/through", "user.goosefs.writetype", b"CACHE_THROUGH")
    os.close(create("through", b"one"))
    fd = create("through", b"two")
    link(fd, "through/a")
    os.close(fd)
    assert (
        os.listdir(f"{origin}/through") == ["a"]
        and read(f"{origin}/through/a") == b"two"
    )


def killed_clients():
    kept, dropped = create("killed", b"one"), create("killed", b"two")
    assert kill_client(first)
    assert os.fstat(kept).st_nlink == 0 and os.pread(dropped, 9, 0) == b"two"
    link(kept, "killed/a")
    assert kill_client(first)
    os.close(kept)
    os.close(dropped)
    assert (
        os.listdir(f"{second}/killed") == ["a"] and read(f"{second}/killed/a") == b"one"
    )


def kills_at_any_moment():
    def kill_some():
        for _ in range(4):
            time.sleep(0.3)
            wait_for("a client", lambda: kill_client(first))

    killer, n = threading.Thread(target=kill_some), 0
    killer.start()
    while killer.is_alive():
        fd = create("busy", b"%d" % n)
        if n % 2 == 0:
            link(fd, f"busy/{n}")
        os.close(fd)
        n += 1
    assert sorted(map(int, os.listdir(f"{second}/busy"))) == list(range(0, n, 2))
    assert all(read(f"{second}/busy/{i}") == b"%d" % i for i in range(0, n, 2))


for case in (
    scratch,
    linked,
    second_name,
    never_linked,
    removed_directory,
    written_through,
    killed_clients,
    kills_at_any_moment,
):
    print(case.__name__, flush=True)
    case()
    wait_for("no unnamed file at the masters", lambda: unnamed_at_masters() == 0)
