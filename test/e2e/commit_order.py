"""Runs the calls with which five tools commit, and checks the order in which a slow bucket gets their objects.

Usage: commit_order.py MOUNT MOCK_URL
"""

import json
import os
import shutil
import subprocess
import sys
import urllib.request
from pathlib import Path

mount, mock = Path(sys.argv[1]), sys.argv[2] + "/_mock"


def write(path, text="data", sync=False):
    (mount / path).parent.mkdir(parents=True, exist_ok=True)
    with open(mount / path, "w") as file:
        file.write(text)
        file.flush()
        if sync:
            os.fsync(file.fileno())


def rename(source, target):
    (mount / target).parent.mkdir(parents=True, exist_ok=True)
    os.rename(mount / source, mount / target)


def put_if_absent(temporary, path):
    write(temporary)
    os.link(mount / temporary, mount / path)
    os.unlink(mount / temporary)


def pytorch():
    for rank in range(2):
        write(f"dcp/__{rank}_0.distcp", sync=True)
    write("dcp/.metadata.tmp", sync=True)
    rename("dcp/.metadata.tmp", "dcp/.metadata")


def rotation():
    write("run/step-2/model.pt")
    write("run/latest", "step-2")
    shutil.rmtree(mount / "run/step-1")


def spark():
    write("job/_temporary/0/task/part-0")
    rename("job/_temporary/0/task/part-0", "job/part-0")
    shutil.rmtree(mount / "job/_temporary")
    write("job/_SUCCESS", "")


def delta():
    write("delta/part-0.parquet#1")
    rename("delta/part-0.parquet#1", "delta/part-0.parquet")
    put_if_absent("delta/_delta_log/1.json#1", "delta/_delta_log/1.json")


def lance():
    write("lance/data/.tmp1")
    rename("lance/data/.tmp1", "lance/data/0.lance")
    put_if_absent("lance/_versions/1.manifest#1", "lance/_versions/1.manifest")


def persist():
    subprocess.run(["goosefs", "fs", "persist", "--timeout", "3m", "/"], check=True)


def check(job, keys):
    """The bucket refuses the first of the keys for a while. The others have to follow it in this order."""
    refusal = {
        "operation": "PutObject",
        "key": keys[0],
        "times": 2,
        "applied": False,
        "status": 403,
    }
    urllib.request.urlopen(mock, json.dumps({"faults": [refusal]}).encode())
    job()
    persist()

    changes = [
        request["key"]
        for request in json.load(urllib.request.urlopen(mock))["requests"]
        if request["operation"] in ("PutObject", "CopyObject", "DeleteObject")
        and request["status"] < 300
        and request["key"] in keys
    ]
    assert list(dict.fromkeys(changes)) == keys, (job.__name__, changes)


write("run/step-1/model.pt")
write("run/latest", "step-1")
persist()
check(pytorch, ["dcp/__0_0.distcp", "dcp/__1_0.distcp", "dcp/.metadata"])
check(rotation, ["run/step-2/model.pt", "run/latest", "run/step-1/model.pt"])
check(spark, ["job/part-0", "job/_SUCCESS"])
check(delta, ["delta/part-0.parquet", "delta/_delta_log/1.json"])
check(lance, ["lance/data/0.lance", "lance/_versions/1.manifest"])
