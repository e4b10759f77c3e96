"""What the tests of the manual share. They run in the source directory."""

import re
import subprocess
import sys
from pathlib import Path

FENCED_BLOCK = re.compile(r"^```(\w*)\n(.*?)^```$", re.MULTILINE | re.DOTALL)


def files():
    """Every file of the tree that git does not ignore."""
    command = ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"]
    names = subprocess.check_output(command, text=True).split("\0")
    return [Path(name) for name in names if Path(name).is_file()]


def read(path):
    return Path(path).read_text(encoding="utf-8", errors="replace")


def finish(problems, summary):
    for problem in problems:
        print(f"FAILED  {problem}")
    print(summary)
    sys.exit(1 if problems else 0)
