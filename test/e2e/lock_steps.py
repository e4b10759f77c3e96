"""Locks of several processes, on a native directory and on mounts: the same steps have to end in the same way.

    lock_steps.py SEED ROUNDS NATIVE MOUNT... [-- COMMAND...]

Each line of TABLE is a case. Then come ROUNDS cases of random steps. COMMAND runs before some of the steps on a mount: it
kills a client. Processes are a to d, files are descriptors of one file:

    a open x rw           a process opens the file; also: ro
    a dup x y             ... duplicates a descriptor
    a close x
    a fork b              ... forks; b has the same descriptors
    a kill                it gets SIGKILL, and has ended
    a posix x w 0 10      F_SETLK: r, w or u, the first byte, how many (0: all)
    a ofd x w 0 0         F_OFD_SETLK
    a flock x w           flock(2) with LOCK_NB
    a test x w 0 0        F_GETLK: whether one is in the way
    a look x w 0 0        ... and which: there may be only one, as systems choose differently
    a wait posix x w 0 0  the same, but it waits: the answer comes with "a answer"
    a answer
"""
import ctypes
import errno
import fcntl
import os
import random
import select
import signal
import socket
import struct
import subprocess
import sys

OFD_GETLK, OFD_SETLK, OFD_SETLKW = 36, 37, 38
TYPES = {"r": fcntl.F_RDLCK, "w": fcntl.F_WRLCK, "u": fcntl.F_UNLCK}
FLOCK = {"r": fcntl.LOCK_SH, "w": fcntl.LOCK_EX, "u": fcntl.LOCK_UN}
LIMIT = 60
TABLE = """
a open x rw; b open x rw; a ofd x w 0 0; b ofd x w 0 0; a close x; b ofd x w 0 0; a open x rw; a ofd x r 0 0
a open x rw; b open x rw; a ofd x w 0 0; a dup x y; a close x; b ofd x w 0 0; a close y; b ofd x w 0 0
a open x rw; a ofd x w 0 0; a fork b; a close x; c open x rw; c ofd x w 0 0; b kill; c ofd x w 0 0
a open x rw; a ofd x w 0 0; a fork b; a kill; c open x rw; c ofd x w 0 0; b ofd x u 0 0; c ofd x w 0 0
a open x rw; a open y rw; a ofd x w 0 0; a ofd y w 0 0; a close x; a ofd y w 0 0
a open x rw; a ofd x w 0 10; b open x rw; b ofd x w 10 10; b ofd x r 5 1; a ofd x r 0 10; b ofd x r 5 1; b ofd x w 5 1
a open x ro; a ofd x r 0 0; b open x ro; b ofd x r 0 0; c open x rw; c ofd x w 0 0; a close x; c ofd x w 0 0; b kill; c ofd x w 0 0
a open x rw; a ofd x w 0 0; b open x rw; b wait ofd x w 0 0; a close x; b answer; a open x rw; a ofd x w 0 0
a open x rw; a ofd x w 0 0; b open x rw; b wait ofd x w 0 0; a kill; b answer
a open x rw; a ofd x w 0 0; a posix x w 0 0; b open x rw; b posix x w 0 0; a ofd x u 0 0; a posix x w 0 0; b posix x w 0 0
a open x rw; a posix x w 0 0; a open y rw; a close y; b open x rw; b posix x w 0 0
a open x rw; a posix x w 0 0; a dup x y; a close y; b open x rw; b posix x w 0 0
a open x rw; a posix x w 0 0; a fork b; b posix x w 0 0; b close x; c open x rw; c posix x w 0 0; a kill; c posix x w 0 0
a open x rw; a open y rw; a posix x w 0 0; a close x; a posix y w 0 0; b open x rw; b posix x w 0 0; a close y; b posix x w 0 0
a open x rw; a posix x w 0 100; a posix x u 40 20; b open x rw; b posix x w 40 20; b look x w 0 30; b look x w 70 0; a look x w 0 0; b posix x r 39 1
a open x rw; a posix x w 0 0; b open x rw; b wait posix x w 0 0; a close x; b answer
a open x rw; a flock x w; b open x rw; b flock x w; a dup x y; a close x; b flock x w; a close y; b flock x w
a open x rw; a flock x w; a fork b; a close x; c open x rw; c flock x r; b flock x u; c flock x r
a open x rw; a flock x r; b open x rw; b flock x r; a flock x w; b flock x w; c open x rw; c flock x w; a close x; b flock x w
a open x rw; a flock x w; a ofd x w 0 0; b open x rw; b ofd x r 0 0; b flock x r; a kill; b ofd x r 0 0; b flock x r
a open x rw; a flock x w; b open x rw; b wait flock x w; a kill; b answer; c open x rw; c flock x r
a open x ro; a ofd x w 0 0; a posix x w 0 0; a flock x w
"""


def serve(link, path, links):
    """One process: carries out what it is told, and answers 0, an error's name, or a text."""
    files = {}

    def lock(kind, name, how, start="0", length="0", waits=False):
        if kind == "flock":
            fcntl.flock(files[name], FLOCK[how] | (0 if waits else fcntl.LOCK_NB))
            return "0"
        command = {"posix": fcntl.F_SETLKW if waits else fcntl.F_SETLK, "ofd": OFD_SETLKW if waits else OFD_SETLK,
                   "test": fcntl.F_GETLK, "look": fcntl.F_GETLK}[kind]
        want = struct.pack("hhqqi4x", TYPES[how], os.SEEK_SET, int(start), int(length), 0)
        got = struct.unpack("hhqqi4x", fcntl.fcntl(files[name], command, want))
        if kind in ("posix", "ofd"):
            return "0"
        return "free" if got[0] == fcntl.F_UNLCK else "taken" if kind == "test" else f"{got[0]} {got[2]} {got[3]}"

    def carry_out(what, *args):
        if what == "open":
            files[args[0]] = os.open(path, os.O_RDWR if args[1] == "rw" else os.O_RDONLY)
        elif what == "dup":
            files[args[1]] = os.dup(files[args[0]])
        elif what == "close":
            os.close(files.pop(args[0]))
        elif what == "wait":
            return lock(*args, waits=True)
        else:
            return lock(what, *args)
        return "0"

    while True:
        words = link.recv(200).decode().split()
        if not words:
            os._exit(0)
        if words[0] == "fork":
            pid = os.fork()
            if pid == 0:
                link = links[words[1]][1]
                continue
            link.send(str(pid).encode())
            continue
        try:
            answer = carry_out(*words)
        except OSError as error:
            answer = errno.errorcode[error.errno]
        link.send(answer.encode())


class Processes:
    def __init__(self, path):
        self.links = {name: socket.socketpair(socket.AF_UNIX, socket.SOCK_SEQPACKET) for name in "abcd"}
        self.path, self.pids = path, {}

    def answer(self, name):
        if not select.select([self.links[name][0]], [], [], LIMIT)[0]:
            return "silent"
        return self.links[name][0].recv(200).decode()

    def kill(self, name):
        pid = self.pids.pop(name)
        pidfd = ctypes.CDLL(None).pidfd_open(pid, 0)  # some builds of Python lack os.pidfd_open
        os.kill(pid, signal.SIGKILL)
        select.select([pidfd], [], [], LIMIT)
        os.close(pidfd)
        return "0"

    def step(self, text):
        name, *words = text.split()
        if words[0] == "kill":
            return self.kill(name)
        if name not in self.pids:
            self.pids[name] = os.fork()
            if self.pids[name] == 0:
                serve(self.links[name][1], self.path, self.links)
        if words[0] == "answer":
            return self.answer(name)
        self.links[name][0].send(" ".join(words).encode())
        if words[0] == "wait":
            return "0"
        answer = self.answer(name)
        if words[0] == "fork":
            self.pids[words[1]] = int(answer)
            return "0"
        return answer

    def end(self):
        for name in list(self.pids):
            self.kill(name)
        for pair in self.links.values():
            pair[0].close()
            pair[1].close()


def random_steps():
    """Steps that are possible: of descriptors that are open, and without waiting."""
    files = {}
    steps = []
    while len(steps) < 25:
        name = random.choice("abcd")
        mine = files.get(name)
        fd = random.choice("xyz")
        what = random.choice(["open", "open", "dup", "close", "fork", "kill"] + ["posix", "ofd", "flock"] * 4 + ["test"])
        if what == "open" and fd not in (mine or ()):
            steps.append(f"{name} open {fd} {random.choice(['rw', 'rw', 'ro'])}")
            files.setdefault(name, set()).add(fd)
        elif not mine:
            continue
        elif what == "dup" and fd not in mine:
            steps.append(f"{name} dup {random.choice(sorted(mine))} {fd}")
            mine.add(fd)
        elif what == "close" and fd in mine:
            steps.append(f"{name} close {fd}")
            mine.remove(fd)
        elif what == "fork" and len(files) < 4:
            child = random.choice([other for other in "abcd" if other not in files])
            steps.append(f"{name} fork {child}")
            files[child] = set(mine)
        elif what == "kill":
            steps.append(f"{name} kill")
            del files[name]
        elif what == "flock" and fd in mine:
            steps.append(f"{name} flock {fd} {random.choice('rwwu')}")
        elif what in ("posix", "ofd", "test") and fd in mine:
            how = random.choice("rww" if what == "test" else "rwwu")
            steps.append(f"{name} {what} {fd} {how} {random.choice([0, 0, 10, 15])} {random.choice([0, 5, 20])}")
    return steps


def run(path, steps, before):
    processes = Processes(path)
    try:
        answers = []
        for step in steps:
            if before and random.random() < 0.05:
                subprocess.run(before, check=False)  # there may be no client to kill at this moment
            answers.append(processes.step(step))
        return answers
    finally:
        processes.end()


def main():
    args = sys.argv[1:]
    before = args[args.index("--") + 1:] if "--" in args else []
    seed, rounds, *dirs = args[:args.index("--")] if before else args
    random.seed(int(seed))
    cases = [[step.strip() for step in line.split(";")] for line in TABLE.strip().splitlines()]
    cases += [random_steps() for _ in range(int(rounds))]
    bad = 0
    for number, steps in enumerate(cases):
        results = []
        for place in dirs:
            path = os.path.join(place, f"locked-{number}")
            with open(path, "wb"):
                pass
            results.append(run(path, steps, before if place != dirs[0] else []))
        for place, got in zip(dirs[1:], results[1:]):
            if got != results[0]:
                bad += 1
                print(f"case {number} on {place}, not as on {dirs[0]}:")
                for step, want, have in zip(steps, results[0], got):
                    print(f"    {step:24} {want}" + (f"   here: {have}" if want != have else ""))
    print(f"{len(cases)} cases, {bad} differ; seed {seed}")
    sys.exit(1 if bad else 0)


main()
