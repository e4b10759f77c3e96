"""Prints the commands of manual pages as one bash script.

Usage: commands.py [NAME=VALUE]... PAGE[#HEADING]...

NAME=VALUE replaces a page's placeholder assignment to NAME. Each line of a `text` block must occur
in the output of the `sh` block before it, whatever the amount of white space. `...` stands for any text.
"""

import re
import shlex
import sys

import tree

PROLOGUE = r"""set -euo pipefail
exec 3>&1
manual_output=$(mktemp)
trap '[ $? = 0 ] || cat "$manual_output" >&3; rm -f "$manual_output"' EXIT
trap 'echo "failed: $BASH_COMMAND" >&3' ERR
manual_expect() {
    grep -qP -- "\Q${1//.../\\E.*\\Q}\E" <(tr -s ' \t' ' ' <"$manual_output") && return
    echo "missing from the output: $1"
    exit 1
}"""


def section(argument):
    page, _, heading = argument.partition("#")
    text = tree.read(page)
    return text.split(f"\n## {heading}\n")[1].split("\n## ")[0] if heading else text


def main(arguments):
    values = dict(argument.split("=", 1) for argument in arguments if "=" in argument)
    unused = set(values)
    script = [PROLOGUE]
    for page in (argument for argument in arguments if "=" not in argument):
        blocks = tree.FENCED_BLOCK.findall(section(page))
        if not blocks:
            sys.exit(f"{page} has no commands")
        for language, body in blocks:
            if language == "text":
                lines = (" ".join(line.split()) for line in body.splitlines())
                script += [f"manual_expect {shlex.quote(line)}" for line in lines]
                continue
            if language != "sh":
                sys.exit(f"{page} has a block that is neither sh nor text:\n{body}")
            script.append(f"echo {shlex.quote(f'{page}: {body.splitlines()[0]}')}")
            for name, value in values.items():
                assignment = f"{name}={shlex.quote(value)}"
                body, count = re.subn(
                    rf"(?m)^{name}=.*", lambda _, text=assignment: text, body
                )
                unused -= {name} if count else set()
            script.append(f'{{\n{body}}} >"$manual_output" 2>&1')
    if unused:
        sys.exit(f"no page assigns {sorted(unused)}")
    print("\n".join(script))


main(sys.argv[1:])
