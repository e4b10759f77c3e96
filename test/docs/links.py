"""Links and anchors: those of documents, and the pages that code, alerts and scripts name."""

import os
import re
from functools import cache
from pathlib import Path

import tree

# Data of other programs and earlier releases; their paths are not ours.
FOREIGN = ("test/fuzz/corpus/", "test/upgrade/fixtures/")
# A page, optionally with an anchor or a quoted heading.
MENTION = re.compile(
    r'(?<![\w/.-])(docs/[\w/-]+\.md)(?:#([\w-]+)|`?, \\?"([A-Z][^"\\%\n]*)\\?")?'
)


def anchor_of(heading):
    """As GitHub makes it."""
    return re.sub(r"[^\w -]", "", heading.strip().lower()).replace(" ", "-")


@cache
def prose(path):
    return tree.FENCED_BLOCK.sub("", tree.read(path))


def problem_with(path, anchor):
    if not path.exists():
        return f"{path} does not exist"
    if anchor:
        headings = re.findall(r"^#+ (.*)", prose(path), re.MULTILINE)
        if anchor not in map(anchor_of, headings):
            return f"{path} has no heading #{anchor}"
    return None


def links(path):
    """(target, anchor) of each relative link and image of a document."""
    text = re.sub(r"`[^`\n]*`", "", prose(path))
    for link, image in re.findall(r'\]\(([^)\s]+)\)|\bsrc(?:set)?="([^"]+)"', text):
        if not re.match(r"[a-z]+:", link or image):
            name, _, anchor = (link or image).partition("#")
            yield Path(os.path.normpath(path.parent / name)) if name else path, anchor


def mentions(path):
    for name, anchor, heading in MENTION.findall(tree.read(path)):
        yield Path(name), anchor or anchor_of(heading)


def main():
    problems, count = [], 0
    for path in tree.files():
        if str(path).startswith(FOREIGN):
            continue
        targets = list(mentions(path))
        if path.suffix == ".md":
            targets += links(path)
        count += len(targets)
        for target, anchor in targets:
            if problem := problem_with(target, anchor):
                problems.append(f"{path}: {problem}")

    listed = {target for target, _ in links(Path("README.md"))}
    for page in Path("docs").rglob("*.md"):
        if page not in listed and page.parent not in listed:
            problems.append(f"README.md does not link to {page}")
    tree.finish(problems, f"{count} links and mentions of pages")


main()
