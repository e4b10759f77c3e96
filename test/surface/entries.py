"""What a tree and its programs offer to users, one entry a line.

surface list TREE BIN_DIR    print the entries
surface check BIN_DIR        fail if this tree lacks an entry of releases/*.txt
"""

import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.dont_write_bytecode = True

import contracts
import headers
import programs
import servers
import sources

HERE = Path(__file__).resolve().parent


def extract(tree, bin_dir, expected=()):
    with ThreadPoolExecutor() as pool:
        parts = [
            pool.submit(servers.entries, tree, bin_dir, expected),
            pool.submit(programs.entries, tree, bin_dir),
            pool.submit(sources.entries, tree),
            pool.submit(contracts.entries, tree),
            pool.submit(headers.entries, tree),
        ]
        return set().union(*(part.result() for part in parts))


def is_offered(entry, today):
    words = entry.split()
    if entry in today:
        return True
    # An option of the whole program serves each of its commands.
    if words[0] == "flag":
        return f"flag {words[1]} {words[-1]}" in today
    if words[0] == "environment":
        properties = (e.split()[-1] for e in today if e.startswith("property "))
        return words[1] in (x.upper().replace(".", "_") for x in properties)
    # An object that keeps unknown fields takes any field that it does not declare.
    if words[0] == "crd":
        path = words[2]
        declared = {e.split()[2] for e in today if e.startswith(f"crd {words[1]} ")}
        parent = path
        while parent and parent not in declared:
            parent = parent[:-2] if parent.endswith("[]") else parent.rpartition(".")[0]
        return parent != path and f"crd {words[1]} {parent} any" in today
    return False


def read_lines(path):
    return [x for x in path.read_text().splitlines() if x and not x.startswith("#")]


def check(bin_dir):
    releases = {p.stem: read_lines(p) for p in sorted(HERE.glob("releases/*.txt"))}
    today = extract(HERE.parent.parent, bin_dir, set().union(*releases.values()))
    order = (HERE / "releases/order").read_text().split()
    if sorted(order) != sorted(releases):
        sys.exit("releases/order and releases/*.txt name different releases")
    excepted = set(read_lines(HERE / "exceptions.txt"))
    missing = {
        f"{release} {entry}"
        for release, entries in releases.items()
        for entry in entries
        if not is_offered(entry, today)
    }
    problems = [f"no longer offered: {x}" for x in sorted(missing - excepted)]
    problems += [f"needless exception: {x}" for x in sorted(excepted - missing)]
    problems += [
        f"no later release contradicts: {x}"
        for x in sorted(excepted)
        if x.split()[0] == order[-1]
    ]
    if problems:
        sys.exit("\n".join(problems))
    for release, entries in releases.items():
        exceptions = sum(x.startswith(release) for x in excepted)
        print(f"{release}: {len(entries)} entries, {exceptions} exceptions")


def main():
    match sys.argv[1:]:
        case ["list", tree, bin_dir]:
            found = extract(Path(tree).resolve(), Path(bin_dir).resolve())
            print("\n".join(sorted(found)))
        case ["check", bin_dir]:
            check(Path(bin_dir).resolve())
        case _:
            sys.exit(__doc__)


if __name__ == "__main__":
    main()
