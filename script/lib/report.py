"""The results of script/test, in the file format of script/lib/results.sh.

report.py junit FILE PREFIX      prints the cases of ctest's JUnit file as result lines
report.py summary FILE ALLOWED   lists skips and failures, and ends with the counts
"""

import fnmatch
import os
import re
import sys
from pathlib import Path
from xml.etree import ElementTree

# The reason follows "skipped: " in a script, and the line "FILE:LINE: Skipped" in googletest.
SKIP_REASON = re.compile(r"^(?:skipped: |\S+: Skipped\n)(.*)", re.MULTILINE)


def convert_junit(path: Path, prefix: str) -> None:
    for case in ElementTree.parse(path).iter("testcase"):
        name = prefix + case.attrib["name"].split("  #")[0]
        skipped = case.find("skipped")
        if case.attrib["status"] == "disabled":
            continue  # the main function of a child process, which another case starts
        if case.attrib["status"] == "run":
            print(f"passed\t{name}\t")
        elif skipped is not None and skipped.attrib["message"].startswith("SKIP_"):
            reasons = SKIP_REASON.findall(case.findtext("system-out", ""))
            print(f"skipped\t{name}\t{reasons[-1] if reasons else 'no reason given'}")
        else:
            # ctest also calls a case "skipped" whose program is missing.
            why = "" if skipped is None else skipped.attrib["message"]
            print(f"failed\t{name}\t{why}")


def summarise(path: Path, allowed_path: Path) -> int:
    lines = allowed_path.read_text().splitlines()
    allowed = [line for line in lines if line and not line.startswith("#")]
    strict = os.environ.get("CI") == "true"
    cases: dict[str, list[str]] = {"passed": [], "failed": [], "skipped": []}
    for line in path.read_text().splitlines():
        result, name, reason = line.split("\t")
        text = f"{name}: {reason}" if reason else name
        listed = any(fnmatch.fnmatchcase(text, pattern) for pattern in allowed)
        if result == "skipped" and strict and not listed:
            result, text = (
                "failed",
                f"{text} (a skip that {allowed_path} does not allow)",
            )
        cases[result].append(text)

    for result in "skipped", "failed":
        for text in cases[result]:
            print(f"{result:8}{text}")
    print(", ".join(f"{len(texts)} {result}" for result, texts in cases.items()))
    return 1 if cases["failed"] or not cases["passed"] else 0


if __name__ == "__main__":
    match sys.argv[1:]:
        case ["junit", file, prefix]:
            convert_junit(Path(file), prefix)
        case ["summary", file, allowed]:
            sys.exit(summarise(Path(file), Path(allowed)))
        case _:
            sys.exit(__doc__)
