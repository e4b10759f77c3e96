"""Runs clang-tidy on the files named on standard input.

A file that passed is remembered by a stamp: the hash of the file, of the project's headers that it
includes, of its flags and of the checks. A change to one header checks only the files that see it.
"""

import argparse
import functools
import hashlib
import json
import re
import shlex
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

ROOT = Path.cwd()
TIDY = "clang-tidy-22"
INCLUDE = re.compile(rb'^\s*#\s*include\s*[<"]([^>"]+)[>"]', re.MULTILINE)
# The build is gcc's. Its warnings have been heard, and clang can't read its precompiled header.
KEPT_FLAGS = ("-D", "-I", "-isystem", "-std=", "-include/", "-W")
EXTRA_FLAGS = [
    "-Wno-unknown-warning-option",
    "-Wno-cast-qual",  # protobuf-c's strings are char *, and clang minds literals in such casts
    "-Wno-unused-parameter",
    "-Wunused-member-function",  # gcc is silent about a test's model that no case runs
]


def flags_of(command: str) -> list[str]:
    words = shlex.split(command.replace("-isystem ", "-isystem"))
    return [word for word in words if word.startswith(KEPT_FLAGS)] + EXTRA_FLAGS


@functools.cache
def read(path: Path) -> tuple[bytes, list[str]]:
    """The file's hash, and the names that it includes."""
    text = path.read_bytes()
    return hashlib.sha256(text).digest(), [n.decode() for n in INCLUDE.findall(text)]


@functools.cache
def resolve(name: str, directories: tuple[Path, ...]) -> Path | None:
    return next((d / name for d in directories if (d / name).is_file()), None)


def stamp_of(source: Path, flags: list[str], checks: bytes) -> str:
    paths = [re.sub("^-(I|isystem|include)", "", flag) for flag in flags]
    ours = [Path(path) for path in paths if path.startswith(f"{ROOT}/")]
    directories = tuple(path for path in ours if path.is_dir())
    digest = hashlib.sha256(checks + " ".join(flags).replace(str(ROOT), "").encode())
    pending = [source] + [path for path in ours if path.is_file()]
    seen = set(pending)
    while pending:
        path = pending.pop()
        content, names = read(path)
        digest.update(content)
        for name in names:
            header = resolve(name, (path.parent,)) or resolve(name, directories)
            if header and header.resolve() not in seen:
                seen.add(header.resolve())
                pending.append(header.resolve())
    return digest.hexdigest()[:32]


def check(source: Path, flags: list[str], stamp: Path) -> bool:
    run = subprocess.run(
        [TIDY, "--quiet", str(source), "--", *flags],
        capture_output=True,
        text=True,
        check=False,
    )
    if run.returncode != 0:
        print(run.stdout or run.stderr, flush=True)
        return False
    stamp.touch()
    return True


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--build", type=Path, required=True)
    parser.add_argument("--stamps", type=Path, required=True)
    parser.add_argument("--jobs", type=int, default=1)
    args = parser.parse_args()

    database = json.loads((args.build / "compile_commands.json").read_text())
    commands = {Path(entry["file"]): entry["command"] for entry in database}
    version = subprocess.check_output([TIDY, "--version"]).split(b"\n")[0]
    checks = version + (ROOT / ".clang-tidy").read_bytes()
    args.stamps.mkdir(parents=True, exist_ok=True)

    sources = [ROOT / name for name in sys.stdin.read().split()]
    due = []
    for source in sources:
        # A file that no target compiles gets the flags of the nearest one that is compiled.
        nearest = next(
            (p for parent in source.parents for p in commands if parent in p.parents),
            source,
        )
        flags = flags_of(commands.get(source) or commands[nearest])
        stamp = args.stamps / stamp_of(source, flags, checks)
        if not stamp.exists():
            due.append((source, flags, stamp))

    print(f"clang-tidy: {len(due)} of {len(sources)} files to check", flush=True)
    with ThreadPoolExecutor(args.jobs) as pool:
        results = list(pool.map(lambda job: check(*job), due))
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
