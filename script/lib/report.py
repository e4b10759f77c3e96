"""The results of script/test, in the file format of script/lib/results.sh.

report.py junit FILE PREFIX      prints the cases of ctest's JUnit file as result lines
report.py explain FILE FROM LOG  adds a stage's output to the failures after line FROM
report.py summary FILE ALLOWED   shows why cases failed, lists them, ends with the counts
"""

import fnmatch
import os
import re
import sys
from pathlib import Path
from xml.etree import ElementTree

# The reason follows "skipped: " in a script, and the line "FILE:LINE: Skipped" in googletest.
SKIP_REASON = re.compile(r"^(?:skipped: |\S+: Skipped\n)(.*)", re.MULTILINE)

# Where the cause of a failure begins, best first. Without one, it is at the output's end.
CAUSES = (
    re.compile(r"(?:ERROR|WARNING): \w+Sanitizer|ERROR: libFuzzer|: runtime error: "),
    re.compile(r"^\S+: Failure$|^FAILED  |: (?:fatal )?error: "),
)
RESULT_LINE = re.compile(r"(passed|failed|skipped) +\S")
CASE_LINES = 40
TOTAL_LINES = 240
FEWEST_LINES = 12
LINE_WIDTH = 240


def excerpt(lines: list[str], count: int) -> list[str]:
    """At most `count` lines that tell why a case failed."""
    for cause in CAUSES:
        for i, line in enumerate(lines):
            if cause.search(line):
                return lines[max(0, i - 2) :][:count]
    return lines[-count:]


def output_lines(name: str, lines: list[str]) -> str:
    kept = [line for line in lines if line.strip() and not line.startswith("ok      ")]
    return "".join(
        f"output\t{name}\t{line.expandtabs()[:LINE_WIDTH]}\n"
        for line in excerpt(kept, CASE_LINES)
    )


def read_results(path: Path) -> list[list[str]]:
    text = path.read_bytes().decode(errors="replace")
    return [line.split("\t") for line in text.split("\n") if line]


def printed_before(name: str, log: list[str]) -> list[str]:
    """The last output before the case's result line; a stage has no such line."""
    own = re.compile(rf"failed +{re.escape(name)}(?::|$)")
    end = next((i for i, line in enumerate(log) if own.match(line)), None)
    if end is None:
        return log
    while end > 0 and RESULT_LINE.match(log[end - 1]):
        end -= 1
    start = end
    while start > 0 and not RESULT_LINE.match(log[start - 1]):
        start -= 1
    return log[start:end]


def explain(path: Path, first: int, log_path: Path) -> None:
    results = read_results(path)[first:]
    log = log_path.read_text(errors="replace").splitlines()
    explained = {name for result, name, _ in results if result == "output"}
    with path.open("a") as file:
        for result, name, _ in results:
            if result == "failed" and name not in explained:
                file.write(output_lines(name, printed_before(name, log)))


def show_outputs(outputs: dict[str, list[str]]) -> None:
    shown = list(outputs.items())[: TOTAL_LINES // FEWEST_LINES]
    for name, lines in shown:
        print(f"---- {name}")
        for line in excerpt(lines, TOTAL_LINES // len(shown)):
            print(f"    {line}")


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
            lines = case.findtext("system-out", "").strip().splitlines()
            print(output_lines(name, lines or ["(no output)"]), end="")


def summarise(path: Path, allowed_path: Path) -> int:
    lines = allowed_path.read_text().splitlines()
    allowed = [line for line in lines if line and not line.startswith("#")]
    strict = os.environ.get("CI") == "true"
    cases: dict[str, list[str]] = {"passed": [], "failed": [], "skipped": []}
    outputs: dict[str, list[str]] = {}
    for result, name, reason in read_results(path):
        if result == "output":
            outputs.setdefault(name, []).append(reason)
            continue
        text = f"{name}: {reason}" if reason else name
        listed = any(fnmatch.fnmatchcase(text, pattern) for pattern in allowed)
        if result == "skipped" and strict and not listed:
            result, text = (
                "failed",
                f"{text} (a skip that {allowed_path} does not allow)",
            )
        cases[result].append(text)

    show_outputs(outputs)
    for result in "skipped", "failed":
        for text in cases[result]:
            print(f"{result:8}{text}")
    print(", ".join(f"{len(texts)} {result}" for result, texts in cases.items()))
    return 1 if cases["failed"] or not cases["passed"] else 0


if __name__ == "__main__":
    match sys.argv[1:]:
        case ["junit", file, prefix]:
            convert_junit(Path(file), prefix)
        case ["explain", file, first, log]:
            explain(Path(file), int(first), Path(log))
        case ["summary", file, allowed]:
            sys.exit(summarise(Path(file), Path(allowed)))
        case _:
            sys.exit(__doc__)
