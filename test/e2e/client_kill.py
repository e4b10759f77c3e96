"""Kills the FUSE client of one of the case's mounts. The keeper starts its successor."""

import os
import signal


def kill_client(mount):
    for pid in filter(str.isdigit, os.listdir("/proc")):
        try:
            with open(f"/proc/{pid}/cmdline", "rb") as f:
                words = os.fsdecode(f.read()).split("\0")
            if words[0].endswith("goosefs-fuse") and mount in words:
                os.kill(int(pid), signal.SIGKILL)
                return True
        except OSError:
            continue
    return False
