"""Runs one step of a workload in Python: frameworks.py write|read NAME DIR [OTHER_DIR].

write_NAME(directory, other) fills a directory, which another machine sees as `other`. read_NAME(directory) yields what must
be the same everywhere. Each step imports its own framework, because imports take seconds.
"""

import sys
from pathlib import Path

import models
import tables

if __name__ == "__main__":
    step, name, *directories = sys.argv[1:]
    functions = vars(models) | vars(tables)
    for result in functions[f"{step}_{name}"](*map(Path, directories)) or ():
        print(result)
