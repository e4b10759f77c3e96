"""ordinary_errors.py FIRST SECOND: provokes the errno values that programs expect of a healthy file system."""

import errno
import fcntl
import os
import sys

first, second = sys.argv[1:]
os.chdir(first)


def refused(code, call, *args):
    try:
        call(*args)
    except OSError as error:
        assert error.errno == code, (call, args, error)
        return
    sys.exit(f"not refused: {call} {args}")


for directory in "a/full", "a/other":
    os.mkdir(directory)
    with open(f"{directory}/file", "w") as f:
        f.write("text")
FILE = "a/full/file"
os.setxattr(FILE, "user.there", b"1")

refused(errno.ENOTEMPTY, os.rmdir, "a/full")
refused(errno.ENOTEMPTY, os.rename, "a/other", "a/full")
refused(errno.ENOENT, os.stat, "a/missing")
refused(errno.ENAMETOOLONG, os.stat, "a/" + "x" * 256)
refused(errno.EINVAL, os.mkdir, "a/line\nbreak")
refused(errno.EXDEV, os.rename, FILE, "b/file")
refused(errno.EXDEV, os.link, FILE, "b/file")
refused(errno.EROFS, os.mkdir, "c/directory")
refused(errno.EROFS, os.rmdir, "b")
refused(errno.ENODATA, os.getxattr, FILE, "user.missing")
refused(errno.ENODATA, os.removexattr, FILE, "user.missing")
refused(errno.EEXIST, os.setxattr, FILE, "user.there", b"2", os.XATTR_CREATE)
refused(errno.ERANGE, os.setxattr, FILE, "user.large", bytes(5000))
refused(errno.EINVAL, os.setxattr, FILE, "user.goosefs.writetype", b"SOMETIMES")
refused(errno.EOPNOTSUPP, os.setxattr, FILE, "trusted.name", b"1")
refused(errno.EOPNOTSUPP, os.removexattr, FILE, "trusted.name")

with open(FILE, "r+") as here, open(f"{second}/{FILE}") as there:
    refused(errno.EFBIG, os.ftruncate, here.fileno(), (1 << 63) - 1)
    refused(errno.ENXIO, os.lseek, here.fileno(), 99, os.SEEK_DATA)
    fcntl.flock(here, fcntl.LOCK_EX)
    refused(errno.EAGAIN, fcntl.flock, there, fcntl.LOCK_EX | fcntl.LOCK_NB)
