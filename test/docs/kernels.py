"""The kernel table of docs/install.md against the one that the programs use."""

import re

import tree

PAGE = "docs/install.md"
HEADER = "lib/base/include/gfs/base/kernel.h"


def main():
    rows = re.findall(r'X\(\w+, (\d+), (\d+), "([^"]+)"\)', tree.read(HEADER))
    in_code = {(text, f"{major}.{minor}") for major, minor, text in rows}
    rows = re.findall(r"^\| ([^|]+) \| (\d+\.\d+) \|", tree.read(PAGE), re.MULTILINE)
    in_page = {(text.strip("`"), version) for text, version in rows}

    problems = [f"{PAGE} lacks the row {row}" for row in sorted(in_code - in_page)]
    problems += [f"{HEADER} lacks the row {row}" for row in sorted(in_page - in_code)]
    if not in_code:
        problems.append(f"no row was found in {HEADER}")
    tree.finish(problems, f"{len(in_code)} features")


main()
