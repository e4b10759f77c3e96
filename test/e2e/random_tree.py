"""Makes the same random changes to names, links and attributes in two directories.

random_tree.py SEED COUNT PLAIN MOUNT
"""

import os
import random
import sys
import time

NAMES = [f"{d}{n}" for d in ("", "a/", "b/", "a/c/") for n in "pqr"]
DIRECTORIES = ["a", "b", "a/c", "b/c"]


def write(path, mode, data):
    if os.path.islink(path):
        raise IsADirectoryError  # as good as any error: the link may lead anywhere
    with open(path, mode) as file:
        file.write(data)


def chmod(path, mode):
    if not os.path.islink(path):
        os.chmod(path, mode)


def choose(r):
    """A change, as a function of a function that makes a name a path."""
    a, b = r.choice(NAMES), r.choice(NAMES)
    d, e = r.choice(DIRECTORIES), r.choice(DIRECTORIES)
    either = r.choice([a, d])
    data, number = r.randbytes(r.randrange(3) * 50), r.randrange(0o1000)
    return r.choice(
        [
            lambda at: write(at(a), "wb", data),
            lambda at: write(at(a), "ab", data),
            lambda at: os.link(at(a), at(b), follow_symlinks=False),
            lambda at: os.link(at(b), at(a), follow_symlinks=False),
            lambda at: os.symlink(f"target-{number}", at(a)),
            lambda at: os.rename(at(a), at(b)),
            lambda at: os.unlink(at(a)),
            lambda at: os.unlink(at(b)),
            lambda at: os.mkdir(at(d)),
            lambda at: os.rmdir(at(d)),
            lambda at: os.rename(at(d), at(e)),
            lambda at: chmod(at(either), number),
            lambda at: os.chown(at(either), number, 7, follow_symlinks=False),
            lambda at: os.utime(
                at(either), (number, number + 1), follow_symlinks=False
            ),
        ]
    )


def outcome(change, root):
    try:
        change(lambda name: os.path.join(root, name))
    except OSError as error:
        return error.errno
    return 0


def main(seed, count, plain, mount):
    r = random.Random(int(seed))
    for i in range(int(count)):
        change = choose(r)
        results = outcome(change, plain), outcome(change, mount)
        assert results[0] == results[1], f"change {i}: errno {results}"
        time.sleep(r.choice([0, 0, 0.01, 0.1]))  # so that write-back gets in between


if __name__ == "__main__":
    main(*sys.argv[1:])
