"""Declarations in the public headers of raft/, as the preprocessor leaves them."""

import re
import subprocess

TYPE_WORDS = {"void", "int", "char", "long", "short", "unsigned", "bool"}


def own_lines(include):
    """The preprocessor's output for the headers, with their #defines, without libc's."""
    source = "".join(
        f'#include "{path}"\n' for path in sorted(include.glob("raft/*.h"))
    )
    argv = ["cc", "-std=gnu23", "-E", "-dD", f"-I{include}", "-xc", "-"]
    output = subprocess.run(
        argv, input=source, stdout=subprocess.PIPE, text=True, check=True
    )
    own = False
    for line in output.stdout.splitlines():
        if marker := re.match(r'# \d+ "(.*)"', line):
            own = marker[1].startswith(str(include))
        elif own:
            yield line


def split(code, separator):
    """At the separators outside of braces and parentheses."""
    depth, part = 0, ""
    for char in code + separator:
        depth += (char in "{(") - (char in "})")
        if char != separator or depth > 0:
            part += char
        elif part := part.strip():
            yield part
            part = ""


def without_name(parameter):
    named = re.fullmatch(r"(.*[ *])(\w+)(\[.*\])?", parameter)
    if (
        not named
        or named[2] in TYPE_WORDS
        or named[1] in ("struct ", "enum ", "const ")
    ):
        return normal(parameter)
    return named[1].strip() + (named[3] or "")


def normal(declaration):
    """Without the names of parameters, which callers do not depend on."""
    function = re.fullmatch(r"([^(]*(?:\(\*\w*\))?) ?\((.*)\)", declaration)
    if not function:
        return declaration
    return f"{function[1]}({', '.join(map(without_name, split(function[2], ',')))})"


def members(scope, body):
    for member in split(body, ";"):
        if nested := re.fullmatch(r"(?:struct|union) \{(.*)\} ?(\w*)", member):
            yield from members(f"{scope}.{nested[2]}".rstrip("."), nested[1])
        else:
            yield f"{scope}: {normal(member)}"


def enumerators(scope, body):
    base, offset = "0", 0
    for item in split(body, ","):
        name, _, value = (x.strip() for x in item.partition("="))
        if value:
            base, offset = value, 0
        number = re.fullmatch(r"-?\d+", base)
        yield f"{scope}: {name} = {int(base) + offset if number else f'{base} + {offset}'}"
        offset += 1


def declarations(code):
    for statement in split(code, ";"):
        compound = re.fullmatch(r"((struct|union|enum)(?: \w+)?) \{(.*)\}", statement)
        if not compound:
            yield normal(statement)
        elif compound[2] == "enum":
            yield from enumerators(compound[1], compound[3])
        else:
            yield from members(compound[1], compound[3])


def entries(tree):
    include = tree / "raft/include"
    lines = list(own_lines(include))
    macros = {m[1] for x in lines if (m := re.match(r"#define (\w+)\S* +\S", x))}
    macros -= {x.split()[1] for x in lines if x.startswith("#undef")}
    code = " ".join(" ".join(x for x in lines if not x.startswith("#")).split())
    code = code.replace("_Bool", "bool")
    found = [
        *(f"#include <raft/{path.name}>" for path in include.glob("raft/*.h")),
        *(f"#define {name}" for name in macros),
        *declarations(code),
    ]
    return {f"raft {x}" for x in found}
