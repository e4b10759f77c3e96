"""A data set of `goosefs up`, in the directory of the store's test."""

import itertools
import os
import subprocess
import time
from pathlib import Path

STATE = Path(os.environ["STATE"])
SECONDS = int(os.environ["GFS_STORES_SECONDS"])  # for one command
QUOTA = "goosefs.worker.tieredstore.level0.dirs.quota"
NUMBERS = itertools.count(1)


def eventually(check):
    """Repeats a check of the store until it holds. No command waits for the write-back of deletes."""
    deadline = time.monotonic() + SECONDS
    while True:
        try:
            return check()
        except AssertionError:
            if time.monotonic() > deadline:
                raise
        time.sleep(0.1)


class DataSet:
    def __init__(
        self, uri, options, environment=None, writable=True, cache="", allow_other=False
    ):
        self.name = f"set{next(NUMBERS)}"
        self.mount = STATE / self.name
        self.state = STATE / "node" / self.name
        self.environment = {
            **os.environ,
            "SUDO_UID": "0",
            "SUDO_GID": "0",
            **(environment or {}),
            "GOOSEFS_STATE_DIR": str(STATE / "node"),
        }
        flags = [f"--option={name}={value}" for name, value in options.items()]
        flags.append("--property=goosefs.user.file.persistence.initial.wait.time=50ms")
        flags.append("--log-level=info,ufs=debug")  # each request to the store
        flags += ["--writable"] if writable else []
        flags += ["--allow-other"] if allow_other else []
        flags += [f"--property={QUOTA}={cache}"] if cache else []
        self.final_checks = {}  # by directory: what the store must have in the end
        self.output = self.run("up", "--detach", *flags, uri, self.mount)
        conf = self.state / "goosefs" / "default" / self.name / "conf"
        self.environment["GOOSEFS_CONF_DIR"] = str(conf)

    def __enter__(self):
        return self

    def __exit__(self, failure, *_):
        if failure:
            self.stop()
        else:
            self.finish()

    def stop(self):
        self.run("down", self.name)

    def finish(self):
        """Lets write-back end. Its last steps must not have undone what the cases saw."""
        self.run("down", "--volumes", self.name)
        for check in self.final_checks.values():
            check()

    def run(self, *arguments):
        """The output of a command of goosefs, which must succeed."""
        try:
            done = subprocess.run(
                ["goosefs", *arguments],
                env=self.environment,
                stdout=subprocess.PIPE,
                stderr=subprocess.STDOUT,
                timeout=SECONDS + 10,
                check=False,
            )
            output, status = done.stdout, done.returncode
        except subprocess.TimeoutExpired as late:
            output, status = late.stdout or b"", "timeout"
        text = output.decode(errors="replace")
        excerpt = text if len(text) <= 1200 else f"{text[:600]} [...] {text[-600:]}"
        assert status == 0, f"goosefs {arguments[0]} ({status}): {excerpt}"
        return text

    def persist(self):
        """Returns when the masters say that the origin has every written file."""
        self.run("fs", "persist", "--timeout", f"{SECONDS}s", "/")
