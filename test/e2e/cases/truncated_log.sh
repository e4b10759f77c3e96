# A reader that keeps a file open sees each change of its own node, also after logrotate's copytruncate.
# shellcheck shell=bash

mkdir "$ORIGIN" "$STATE/mnt"
expect "a writable data set" goosefs up --writable --detach "file://$ORIGIN" "$STATE/mnt"

expect "the present content" timeout 300 python3 - "$STATE/mnt" <<'PYTHON'
import itertools, os, sys

for number, steps in enumerate(itertools.product(("append", "empty", "resize", "rewrite"), repeat=3)):
    path = f"{sys.argv[1]}/{number}"
    writer = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_APPEND)
    reader = os.open(path, os.O_RDONLY)
    want = b""
    for step in ("append", *steps, "append"):
        if step == "append":
            line = os.urandom(9)
            os.write(writer, line)
            want += line
        elif step == "rewrite":
            open(path, "w").close()
            want = b""
        else:
            size = 5 if step == "resize" else 0
            os.truncate(writer, size)
            want = want[:size].ljust(size, b"\0")
        os.close(os.dup(writer))  # as a shell's redirection, which ends the file's version
        os.posix_fadvise(reader, 0, 0, os.POSIX_FADV_DONTNEED)
        assert os.pread(reader, 100, 0) == want, steps
    os.close(writer)
    os.close(reader)
PYTHON
expect "an end" goosefs down --volumes --discard-unsaved
