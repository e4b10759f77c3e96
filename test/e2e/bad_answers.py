"""Gives the masters a bad answer to each request of a directory rename and of a replace.

Usage: bad_answers.py MOCK_URL MOUNT. Afterwards every byte must be at its new key or its old one.
"""

import collections
import json
import os
import subprocess
import sys
import urllib.request

MOCK, MOUNT = sys.argv[1:]
NOT_FOUND = "<Error><Code>NoSuchKey</Code></Error>"
# Requests without effect that look like a success or a missing key, and one with a false refusal.
ANSWERS = [
    {"applied": False, "status": 200},
    {"applied": False, "status": 200, "body": "<html>welcome</html>"},
    {"applied": False, "status": 404, "body": NOT_FOUND},
    {"applied": True, "status": 403},
]
# A listing has no key by which a fault could pick it, so these run one after the other.
LISTING = {"applied": False, "status": 200, "body": "<ListBucketResult/>"}


def mock(change=None):
    data = None if change is None else json.dumps(change).encode()
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with opener.open(f"{MOCK}/_mock", data) as answer:
        return json.load(answer) if change is None else None


def goosefs(*words):
    return subprocess.run(
        ["goosefs", "fs", *words], capture_output=True, check=False
    ).returncode


def rename_all(root, objects, cases):
    """Renames `from` to `into` in root/NAME for each NAME: FAULTS. Returns the requests."""
    keys = {f"{root}/{n}/{k}": {"body": v} for n in cases for k, v in objects.items()}
    mock({"objects": keys})
    assert goosefs("ls", "-f", "/") == 0
    assert goosefs("loadMetadata", "-R", f"/{root}") == 0
    mock({"faults": [fault for faults in cases.values() for fault in faults]})
    for name in cases:
        os.rename(f"{MOUNT}/{root}/{name}/from", f"{MOUNT}/{root}/{name}/into")
    assert any(goosefs("persist", "/") == 0 for _ in range(20)), f"{root} is stuck"

    state = mock()
    mock({"faults": []})
    for name, faults in cases.items():
        left = state["objects"].items()
        bodies = [o["body"] for k, o in left if k.startswith(f"{root}/{name}/")]
        lost = [k for k, body in objects.items() if k != "into" and body not in bodies]
        assert not lost, f"{root}: {lost} lost after {faults}"
    return state["requests"]


def sweep(root, objects):
    requests = rename_all(root, objects, {"clean": []})
    assert any(r["operation"] == "DeleteObject" for r in requests), "nothing was moved"

    cases, seen = {}, collections.Counter()
    for request in requests:
        operation, key = request["operation"], request["key"]
        for answer in ANSWERS if key else []:
            name = str(len(cases))
            own = key.replace(f"{root}/clean", f"{root}-all/{name}")
            pick = {"operation": operation, "key": own, "skip": seen[operation, key]}
            cases[name] = [pick | answer]
        seen[operation, key] += 1
    rename_all(f"{root}-all", objects, cases)

    listings = [
        (op, n) for (op, key), count in seen.items() if not key for n in range(count)
    ]
    for i, (operation, skip) in enumerate(listings):
        fault = {"operation": operation, "skip": skip} | LISTING
        rename_all(f"{root}-{i}", objects, {"listing": [fault]})
    print(f"{root}: {len(cases)} bad answers, {len(listings)} empty listings")


# A fault picks its request by the key, which a batch delete lacks. ufs_faults_test sweeps those.
mock({"set": {"batch_delete": False}})
sweep("directory", {"from/a": "one"})
sweep("replace", {"from": "new", "into": "old"})
