"""Programs, commands, flags and their properties, from what --help prints."""

import os
import re
import subprocess
from concurrent.futures import ThreadPoolExecutor

ENV = {"PATH": os.environ["PATH"], "ASAN_OPTIONS": "detect_leaks=0"}
FLAG = r"(?<![\w-])--?[A-Za-z][\w-]*(?![\w.-])"
WORD = r"(?<![\w.-])[a-z][A-Za-z-]*(?![\w.])"


def help_text(bin_dir, command):
    argv = [bin_dir / command[0], *command[1:], "--help"]
    done = subprocess.run(
        argv, env=ENV, capture_output=True, text=True, timeout=60, check=False
    )
    if done.returncode != 0:
        raise RuntimeError(f"{' '.join(command)} --help failed: {done.stderr}")
    return done.stdout


def first_column(line):
    return re.split(r"\s{2,}", line.strip())[0]


def listed_commands(text):
    """(words of a command, the words that may follow, its flags), from a program's help."""
    group = []
    for line in text.splitlines():
        if heading := re.match(r"([a-z]+): ", line):
            group = [heading[1]]
            yield group, [], []
        elif line.startswith("Commands"):
            group = []
        elif line.endswith(":"):
            group = None
        elif group is not None and re.match(r"  [a-z]", line):
            name, _, rest = first_column(line).partition(" ")
            plain = re.match(r"[a-z|-]+(?= --|$| \[)", rest)
            flags = re.findall(r"--[a-z-]+(?= [A-Z]+\b|\])", line)
            yield [*group, name], plain[0].split("|") if plain else [], flags


def described(command, text):
    name = " ".join(command)
    usage = text.splitlines()[0]
    if usage.startswith(f"Usage: {name} "):
        operands = re.sub(FLAG, "", usage.removeprefix(f"Usage: {name} "))
        if "COMMAND" not in operands:
            yield from (f"command {name} {w}" for w in re.findall(WORD, operands))
    for line in text.splitlines():
        if re.match(r" +-", line):
            option = first_column(line)
            yield from (f"flag {name} {f}" for f in re.findall(FLAG, option))
        for found in re.findall(r"(?:^ +property |^ +-D)([a-z][\w.]+)", line):
            yield f"property {command[0]} {found}"


def entries(tree, bin_dir):
    names = (tree / "deploy/image/programs").read_text().split()
    found = {f"program {name}" for name in names}
    commands = set()
    with ThreadPoolExecutor(4) as pool:
        tops = dict(zip(names, pool.map(lambda n: help_text(bin_dir, [n]), names)))
        for name, text in tops.items():
            found.update(described([name], text))
            for words, following, flags in listed_commands(text):
                commands.add((name, *words))
                found.add(" ".join(["command", name, *words]))
                found.update(" ".join(["command", name, *words, w]) for w in following)
                found.update(" ".join(["flag", name, *words, f]) for f in flags)
        texts = pool.map(lambda c: help_text(bin_dir, c), commands)
        for command, text in zip(commands, texts):
            if text != tops[command[0]]:
                found.update(described(command, text))
    return found
