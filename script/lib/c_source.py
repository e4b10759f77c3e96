"""Reads tables and constants from C sources, for the generated references and their tests."""

import re
from pathlib import Path

STRING = r'"(?:[^"\\\n]|\\.)*"'
CHARACTER = r"'(?:[^'\\\n]|\\.)'"
CONSTANTS = {
    "INT32_MAX": 2**31 - 1,
    "UINT32_MAX": 2**32 - 1,
    "INT64_MAX": 2**63 - 1,
    "GFS_NS_PER_MS": 10**6,
    "GFS_NS_PER_S": 10**9,
}


def read(path: Path) -> str:
    """The source without comments and line continuations, with adjacent strings joined."""
    text = path.read_text(encoding="utf-8").replace("\\\n", " ")
    text = re.sub(
        rf"({STRING}|{CHARACTER})|/\*.*?\*/|//[^\n]*",
        lambda match: match[1] or " ",
        text,
        flags=re.DOTALL,
    )
    return re.sub(
        rf"{CHARACTER}|({STRING}(?:\s*{STRING})*)",
        lambda match: _join(match[1]) if match[1] else match[0],
        text,
    )


def _join(strings: str) -> str:
    return '"' + "".join(part[1:-1] for part in re.findall(STRING, strings)) + '"'


def string(literal: str) -> str:
    """The text of a string literal; empty for NULL."""
    if literal == "NULL":
        return ""
    if not re.fullmatch(STRING, literal):
        raise ValueError(f"not a string literal: {literal}")
    return re.sub(r"\\(.)", lambda m: "\n" if m[1] == "n" else m[1], literal[1:-1])


def integer(expression: str) -> int:
    """The value of an integer expression such as `(size_t)64 << 20`."""
    text = re.sub(r"\((?:size_t|off_t|u?int\d+_t)\)|U?INT\d+_C", "", expression)
    text = re.sub(r"(?<=\d)[uUlL]+\b", "", text)
    text = re.sub(r"[A-Z]\w+", lambda m: str(CONSTANTS.get(m[0], m[0])), text)
    if not re.fullmatch(r"[-+*<()\d\s]+", text):
        raise ValueError(f"not a constant integer expression: {expression}")
    return int(eval(text))  # only digits and operators are left


def constant(path: Path, name: str) -> int:
    """The value of `#define NAME ...`, or of the initializer `.name = ...` if NAME has a dot."""
    pattern = (
        rf"{re.escape(name)} = ([^,\n]+),"
        if name.startswith(".")
        else rf"#define {name}\s+([^\n]+)"
    )
    match = re.search(pattern, read(path))
    if match is None:
        raise ValueError(f"{path} does not define {name}")
    return integer(match[1].strip())


def rows(source: str, table: str, fields: list[str]) -> list[dict[str, str]]:
    """The rows of the array of structs `table`, with positional or designated initializers."""
    body = re.search(rf"\b{table}\[\] = \{{(.*?)\n\}};", source, re.DOTALL)
    if body is None:
        raise ValueError(f"no table {table}")
    result = []
    for row in re.findall(rf'\{{((?:{STRING}|[^{{}}"])*)\}}', body[1]):
        values = {}
        for position, value in enumerate(re.findall(rf'(?:{STRING}|[^,"])+', row)):
            if named := re.fullmatch(r"\s*\.(\w+)\s*=(.*)", value, re.DOTALL):
                values[named[1]] = named[2].strip()
            elif value.strip():
                values[fields[position]] = value.strip()
        result.append(values)
    return result
