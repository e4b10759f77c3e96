"""Stops the servers of a dataset for a while."""

import os
import signal
import subprocess
from pathlib import Path


class Frozen:
    """Make it before files are opened: a child process closes, and so flushes, them."""

    def __init__(self, state, roles, mount=""):
        pattern = f"goosefs-({roles}) --properties {state}/.*{mount}$"
        found = subprocess.check_output(["pgrep", "-f", pattern])
        self.pids = [int(pid) for pid in found.split()]

    def __enter__(self):
        for pid in self.pids:
            os.kill(pid, signal.SIGSTOP)
            while "State:\tT" not in Path(f"/proc/{pid}/status").read_text():
                os.sched_yield()

    def __exit__(self, *_):
        self.resume()

    def kill(self):
        while self.pids:
            os.kill(self.pids.pop(), signal.SIGKILL)

    def resume(self):
        for pid in self.pids:
            os.kill(pid, signal.SIGCONT)
