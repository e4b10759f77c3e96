"""Routes, metrics and status fields of a running master and worker."""

import contextlib
import http.client
import json
import random
import re
import subprocess
import tempfile
import time
from pathlib import Path

import programs
import sources

PORTS = {"goosefs-master": 9201, "goosefs-worker": 9204}
INFO = "/api/v1/master/info"


def get(host, program, path):
    connection = http.client.HTTPConnection(host, PORTS[program], timeout=60)
    with contextlib.closing(connection):
        connection.request("GET", path)
        answer = connection.getresponse()
        return answer.status, answer.read().decode(errors="replace")


def field_paths(value, path=""):
    if isinstance(value, dict):
        for key, member in value.items():
            yield f"{path}.{key}"
            yield from field_paths(member, f"{path}.{key}")
    elif isinstance(value, list):
        for item in value:
            yield from field_paths(item, f"{path}[]")


def is_serving(host):
    """The master leads, and knows the worker."""
    try:
        return (
            get(host, "goosefs-master", "/readyz")[0] == 200
            and "the-worker" in get(host, "goosefs-master", INFO)[1]
            and get(host, "goosefs-worker", "/healthz")[0] == 200
        )
    except OSError:
        return False


@contextlib.contextmanager
def running(bin_dir):
    """Yields their loopback address, which is random so that the default ports are free."""
    host = "127.{}.{}.{}".format(*(random.randint(1, 63) for _ in range(3)))
    with contextlib.ExitStack() as stack:
        work = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        (work / "cache").mkdir()
        (work / "properties").write_text(f"""
            goosefs.master.hostname={host}
            goosefs.master.bind.host={host}
            goosefs.master.rpc.addresses={host}:9200
            goosefs.master.journal.folder={work}/journal
            goosefs.worker.hostname=the-worker
            goosefs.worker.container.hostname={host}
            goosefs.worker.bind.host={host}
            goosefs.worker.data.server.domain.socket.group=0
            goosefs.worker.tieredstore.level0.dirs.path={work}/cache
            goosefs.worker.tieredstore.level0.dirs.mediumtype=HDD
            goosefs.worker.tieredstore.level0.dirs.quota=64MB
        """)
        log = stack.enter_context(open(work / "log", "w"))
        children = []
        for program in PORTS:
            argv = [bin_dir / program, "--properties", work / "properties"]
            child = subprocess.Popen(argv, env=programs.ENV, stdout=log, stderr=log)
            stack.callback(child.wait)
            stack.callback(child.kill)
            children.append(child)
        deadline = time.monotonic() + 60
        while not is_serving(host):
            if time.monotonic() > deadline or any(
                c.poll() is not None for c in children
            ):
                raise RuntimeError(
                    f"no master and worker:\n{(work / 'log').read_text()}"
                )
            time.sleep(0.05)
        yield host


def ask(tree, host):
    for program in PORTS:
        metrics = get(host, program, "/metrics")[1]
        for name, kind in re.findall(r"^# TYPE (\S+) (\S+)", metrics, re.MULTILINE):
            yield f"served {program} {name} {kind}"
        for name, labels in re.findall(r"^(\w+)\{(.*)\}", metrics, re.MULTILINE):
            for label in re.findall(r'(\w+)="', labels):
                yield f"served {program} {name} {{{label}}}"
        # Servers do not list their routes: try each path that their sources have.
        texts = sources.literals(tree / program.replace("-", "/"))
        for path in {"/metrics", *(t for t in texts if re.fullmatch(r"/[\w./-]*", t))}:
            if get(host, program, path)[0] != 404:
                yield f"served {program} {path}"
    for path in field_paths(json.loads(get(host, "goosefs-master", INFO)[1])):
        yield f"served goosefs-master {INFO} {path}"


def entries(tree, bin_dir, expected):
    """Some metrics and fields appear only after a heartbeat, so expected ones are waited for."""
    expected = {entry for entry in expected if entry.startswith("served ")}
    with running(bin_dir) as host:
        found = set(ask(tree, host))
        deadline = time.monotonic() + 10
        while not expected <= found and time.monotonic() < deadline:
            time.sleep(0.2)
            found.update(ask(tree, host))
    return found
