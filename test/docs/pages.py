"""The user's pages: their length, and whether what they name exists."""

import re
from pathlib import Path

import c_source
import tree

WORDS_PER_PAGE = 2500
GENERATED = [
    f"docs/reference/{name}.md" for name in ("commands", "metrics", "properties")
]
# Generated too. The names in it are checked, and its words are not counted.
MOUNT_PROPERTIES = "docs/reference/mount-properties.md"
PRODUCT = ("controller", "csi", "goosefs", "lib", "mounter", "raft")
# The README's first block, which script/test and .ci/run exercise.
FIRST_COMMANDS = ["script/quickstart", "script/test"]


def user_pages():
    paths = [
        Path("README.md"),
        *Path("docs").glob("*.md"),
        *Path("docs/reference").glob("*.md"),
    ]
    return {str(path): tree.read(path) for path in paths if str(path) not in GENERATED}


def too_long(words):
    for page, count in words.items():
        if count > WORDS_PER_PAGE:
            yield f"{page} has {count} words; a page may have {WORDS_PER_PAGE}"


def unknown_names(pages, source):
    commands, metrics, properties = map(tree.read, GENERATED)
    for page, text in pages.items():
        for name in re.findall(r"\bgoosefs (?:fs|fsadmin|fuse|fluid) [a-z]\w+", text):
            if f"### {name}\n" not in commands:
                yield f"{page}: there is no command {name}"
        for name in re.findall(r"`((?:goosefs|fluid_csi)_\w+)`", text):
            if f"`{name}`" not in metrics:
                yield f"{page}: there is no metric {name}"
        groups = "master|worker|fuse|user|underfs|sdk|security|log"
        for name in re.findall(rf"\bgoosefs\.(?:{groups})(?:\.\w+)+(?![\w.]*\*)", text):
            if (
                f"`{name}`" not in properties
                and name.removeprefix("goosefs.") not in source
            ):
                yield f"{page}: there is no property {name}"


def unknown_messages(troubleshooting, source):
    table = troubleshooting.split("## Log messages")[1]
    for first_cell in re.findall(r"^\| (`.*?) \|", table, re.MULTILINE):
        for message in re.findall(r"`(.*?)`", first_cell):
            if message not in source:
                yield f"docs/troubleshooting.md: no program says '{message}'"


def readme_problems(readme, performance):
    first_block = tree.FENCED_BLOCK.search(readme)[2]
    if [line.split()[0] for line in first_block.splitlines()] != FIRST_COMMANDS:
        yield f"README.md: the first block must run {FIRST_COMMANDS}; no test runs others"
    headlines = readme.split("## Performance")[1].split("<picture>")[0]
    for figure in re.findall(r"\d[\d.,]* (?:×|MiB/s|ms|per s)", headlines):
        if figure not in performance:
            yield f"README.md: {figure} is not a figure of docs/performance.md"


def main():
    pages = user_pages()
    words = {page: len(text.split()) for page, text in pages.items()}
    del words[MOUNT_PROPERTIES]
    source = "".join(
        c_source.read(path)
        for path in tree.files()
        if path.parts[0] in PRODUCT and path.suffix in (".c", ".h")
    )
    problems = [
        *too_long(words),
        *unknown_names(pages, source),
        *unknown_messages(pages["docs/troubleshooting.md"], source),
        *readme_problems(pages["README.md"], pages["docs/performance.md"]),
    ]
    tree.finish(problems, f"{len(pages)} pages, {sum(words.values())} words")


main()
