# Files that never rest reach the origin again and again: a log, a name that is replaced, and a file that is edited in place.
# shellcheck shell=bash

. script/lib/writable.sh

mkdir -p "$ORIGIN"/{log,replaced,edited}
start_writable --property goosefs.user.file.persistence.initial.wait.time=300ms "file://$ORIGIN"

expect "two versions of each at the origin while it changes" python3 - "$STATE/first" "$ORIGIN" <<'PYTHON'
import os, sys, time
from pathlib import Path

mount, origin = map(Path, sys.argv[1:])
seen = {name: set() for name in ("log/f", "replaced/f", "edited/f")}
(mount / "edited/f").write_bytes(bytes(1 << 20))
deadline, n = time.monotonic() + 240, 0
while min(map(len, seen.values())) < 2:
    assert time.monotonic() < deadline, {name: len(s) for name, s in seen.items()}
    n += 1
    with open(mount / "log/f", "a") as file:
        file.write(f"{n:9}\n" * 100)
    (mount / "replaced/tmp").write_text(f"{n}\n")
    os.replace(mount / "replaced/tmp", mount / "replaced/f")
    with open(mount / "edited/f", "r+b") as file:
        for offset in (0, (1 << 20) - 9):
            os.pwrite(file.fileno(), b"%9d" % n, offset)
    for name, versions in seen.items():
        if (origin / name).exists():
            data = (origin / name).read_bytes()
            assert name != "edited/f" or data[:9] == data[-9:], "bytes of two versions"
            versions.add(hash(data))
PYTHON

expect "an origin that has all" goosefs fs persist --timeout 2m /
expect "the last versions, and no conflict" diff -r "$STATE/second/" "$ORIGIN/"
expect "an end" goosefs down --volumes
