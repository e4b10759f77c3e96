"""The names that a release's manual shows, one a line. README.md says where they come from.

surface list TREE    print those of the release in TREE
surface check        fail if this tree lacks a name of names.txt
"""

import re
import sys
from pathlib import Path

import yaml

HERE = Path(__file__).resolve().parent
PRODUCT = ["controller", "csi", "goosefs", "lib", "mounter"]
VARIABLE = r'"((?:AWS|AZURE|GOOGLE|GOOSEFS|HF|MOUNT|STORAGE)_[A-Z_]*[A-Z]|KUBECONFIG)"'


def in_reference(tree):
    """The tables of the generated pages, which other tests compare with the programs."""
    pages = tree / "docs/reference"
    command = None
    for line in (pages / "commands.md").read_text().splitlines():
        if heading := re.match(r"#{2,3} (.*)", line):
            command = heading[1]
            yield f"command {command}"
        elif row := re.match(r"\| `(-.*?)` \|", line):
            for flag in re.findall(r"(?:^|, )(--?[\w.-]+)", row[1]):
                yield f"flag {command} {flag}"
    for kind, page in [
        ("property", "properties.md"),
        ("property", "mount-properties.md"),
        ("metric", "metrics.md"),
    ]:
        for cell in re.findall(r"(?m)^\| (`[a-z].*?`) \|", (pages / page).read_text()):
            yield from (f"{kind} {name}" for name in re.findall(r"`(.*?)`", cell))


def fields(schema, path):
    for name, below in schema.get("items", schema).get("properties", {}).items():
        yield f"{path}{name}"
        yield from fields(below, f"{path}{name}.")


def in_sources(tree):
    """Names that only count if a page mentions them."""
    for path in (tree / "deploy/crds").glob("*.yaml"):
        spec = yaml.safe_load(path.read_text())["spec"]
        for field in fields(spec["versions"][0]["schema"]["openAPIV3Schema"], ""):
            if "." in field:
                yield f"field {spec['names']['kind']} {field}"
    for path in (tree / "deploy/chart/fluid/templates").iterdir():
        for value in re.findall(r"\.Values\.([\w.]+)", path.read_text()):
            yield f"chart {value}"
    for path in (path for top in PRODUCT for path in (tree / top).rglob("*.[ch]")):
        code = path.read_text()
        for variable in re.findall(VARIABLE, code):
            yield f"environment {variable}"
        for route in re.findall(r'"(/api/v1/[\w/]+|/metrics|/healthz|/readyz)"', code):
            yield f"route {route}"


def shown(tree):
    pages = [
        tree / "README.md",
        *tree.glob("docs/*.md"),
        *tree.glob("docs/reference/*.md"),
    ]
    text = "".join(page.read_text() for page in pages)
    words = set(re.findall(r"[\w/.]*\w", " ".join(re.findall(r"`+([^`]+)`+", text))))
    mentioned = {name for name in in_sources(tree) if name.split()[-1] in words}
    return mentioned | set(in_reference(tree))


def check(tree):
    names = (HERE / "names.txt").read_text().splitlines()
    offered = {*in_reference(tree), *in_sources(tree)}
    if missing := [name for name in names if name not in offered]:
        sys.exit("\n".join(f"no longer offered: {name}" for name in missing))
    print(f"all {len(names)} names are offered")


if __name__ == "__main__":
    match sys.argv[1:]:
        case ["list", tree]:
            print("\n".join(sorted(shown(Path(tree)))))
        case ["check"]:
            check(HERE.parent.parent)
        case _:
            sys.exit(__doc__)
