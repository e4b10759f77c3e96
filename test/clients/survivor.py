"""Writes and reads while the leading master is killed.

Calls at that moment may fail: the client repeats calls that no master has answered, but not those whose connection broke,
and the next call can begin before the dying process has closed all its sockets. All later ones have to work, and what was acknowledged has to be there.

Usage: survivor.py DIRECTORY [ROUNDS [PROGRESS]]     as calls.py
"""

import os
import random
import sys

import goosefs
from goosefs import exceptions

EACH = 30  # files of a round
AT_ONCE = 6  # file numbers that the moment of the kill may span
# A connection can break before the request, the response's headers or its body. An error that the client's HTTP/2 library
# caused names that library as its source; a status that a master sent has no source.
BROKEN = ("transport error", "connection closed", "source: hyper::", "source: h2::")


def one_round(fs, top, written, broken):
    for _ in range(EACH):
        number = len(written) + len(broken)
        path, data = f"{top}/{number}", random.randbytes(random.randrange(300_000))
        try:
            fs.write_file(path, data, recursive=True)
            written[path] = data
            assert fs.read_file(path) == data, f"other bytes in {path}"
            assert path in [status.path for status in fs.list_status(top)], f"{path} is not listed"
        except exceptions.RpcError as error:
            if not any(text in str(error) for text in BROKEN):
                raise
            print(f"{path}: {error}")
            broken.append(number)


if __name__ == "__main__":
    written, broken = {}, []
    with goosefs.Goosefs(goosefs.Config(os.environ["GOOSEFS_MASTER_ADDR"])) as fs:
        for number in range(int(sys.argv[2]) if len(sys.argv) > 2 else 1):
            one_round(fs, f"{sys.argv[1]}/{number}", written, broken)
            if len(sys.argv) > 3:
                with open(sys.argv[3], "w", encoding="ascii") as progress:
                    print(number + 1, file=progress)
        for path, data in written.items():
            assert fs.read_file(path) == data, f"{path} was acknowledged, and has other bytes now"
    print(f"{len(written)} files, {len(broken)} calls broke")
    assert not broken or broken[-1] - broken[0] < AT_ONCE, "calls broke after the moment of the kill"
