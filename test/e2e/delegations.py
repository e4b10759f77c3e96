"""delegations.py STATE ORIGIN CASE...: processes die while a client holds changes that no master has.

The masters are frozen while the first mount makes changes, so each change that returns was made under a delegation. Then the masters are
killed, and with them whatever the client had sent.
"""

import concurrent.futures
import contextlib
import errno
import fcntl
import os
import re
import shutil
import signal
import stat
import subprocess
import sys
import threading
import time
import uuid
from pathlib import Path

STATE, ORIGIN = map(Path, sys.argv[1:3])
FIRST, SECOND = STATE / "first", STATE / "second"
PODS = STATE / "node/up/pods/default"
ATTEMPTS = 60
BOOT_ID = "/proc/sys/kernel/random/boot_id"
LISTED = 20000  # names of a directory that a client lists for a delegation
HEADER = 16384  # of a written file on a worker
FROZEN_S = 0.8  # below the time for which a client trusts a delegation without a lease


def pids(program, word=None):
    for entry in Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            words = os.fsdecode((entry / "cmdline").read_bytes()).split("\0")
            ours = any(w.startswith(f"{STATE}/") for w in words)
            if words[0].endswith(program) and ours and (not word or word in words):
                yield int(entry.name)


def send(number, victims):
    victims = list(victims)
    assert victims, "the process is not there"
    for pid in victims:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, number)


def masters():
    return pids("goosefs-master")


def parent_of(pid):
    return int(Path(f"/proc/{pid}/stat").read_text().rpartition(") ")[2].split()[1])


def client():
    return pids("goosefs-fuse", str(FIRST))


def eventually(what, check, pause=0.1):
    deadline = time.monotonic() + 120
    while not check():
        assert time.monotonic() < deadline, f"never: {what}"
        time.sleep(pause)


def runs(task):
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):
        return (task / "stat").read_text().rpartition(") ")[2][0] not in "TZX"
    return False


def freeze(victims):
    """kill(2) returns before the threads have stopped."""
    send(signal.SIGSTOP, victims)
    for pid in victims:
        tasks = Path(f"/proc/{pid}/task")
        eventually("a stop", lambda t=tasks: not any(map(runs, t.glob("*"))), 0.001)


def returns_without(processes, work):
    """The processes stay frozen if so."""
    processes = list(processes)
    freeze(processes)
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        result = pool.submit(work)
        waits = not concurrent.futures.wait([result], FROZEN_S).done
        if waits:
            send(signal.SIGCONT, processes)
        result.result()
    return not waits


def returns_without_masters(work):
    return returns_without(masters(), work)


class Tree:
    """A directory of the first mount, and what it has to hold."""

    def __init__(self, name):
        self.name = name
        self.root = FIRST / name
        self.files = {}
        self.seen = {}
        self.rounds = 0
        self.root.mkdir()
        # Once the masters are frozen and the lease has run out, an open would wait for ever.
        self.fd = os.open(self.root, os.O_RDONLY)

    def change(self):
        self.rounds += 1
        n = self.rounds
        directory = self.root / f"d{n}"
        data = os.urandom(1000 + n)
        directory.mkdir(0o750)
        (directory / "draft").write_bytes(data)
        (directory / "gone").write_bytes(b"gone")
        (directory / "draft").rename(directory / "file")
        (directory / "file").chmod(0o640)
        os.utime(directory / "file", ns=(10**18, 10**18 + n))
        (directory / "gone").unlink()
        (directory / "link").symlink_to("file")
        (directory / "empty").mkdir()
        (directory / "empty").rmdir()
        self.files[f"d{n}/file"] = data
        for name in (f"d{n}", f"d{n}/file", f"d{n}/link"):
            self.seen[name] = attributes(self.root / name)

    def change_without_masters(self):
        """Returns with frozen masters."""
        for _ in range(ATTEMPTS):
            self.change()
            self.change()
            if returns_without_masters(self.change):
                assert f"d{self.rounds}/link" in self.seen, "a change has failed"
                return
        sys.exit("no change returns without the masters")

    def is_at(self, top):
        root = top / self.name
        with contextlib.suppress(OSError):
            return (
                {p.name for p in root.iterdir()}
                == {f"d{n + 1}" for n in range(self.rounds)}
                and all((root / p).read_bytes() == d for p, d in self.files.items())
                and all(
                    sorted(os.listdir((root / p).parent)) == ["file", "link"]
                    for p in self.files
                )
            )
        return False

    def check(self, mount):
        assert self.is_at(mount), f"{mount / self.name} lacks acknowledged changes"
        for name, predicted in self.seen.items():
            found = attributes(mount / self.name / name)
            assert found == predicted, f"{mount}, {name}: {found}, not {predicted}"


def attributes(path):
    s = path.lstat()
    size = 0 if stat.S_ISDIR(s.st_mode) else s.st_size
    return s.st_ino, s.st_mode, s.st_nlink, s.st_uid, s.st_gid, size, s.st_mtime_ns


def killed_client(tree):
    send(signal.SIGKILL, client())
    send(signal.SIGKILL, masters())
    tree.change()
    tree.check(FIRST)
    tree.check(SECOND)


def killed_keeper(tree):
    send(signal.SIGKILL, pids("fuse-keeper"))
    send(signal.SIGKILL, masters())
    tree.change()
    tree.check(SECOND)


def frozen_client(tree):
    with delegation_taken_away():
        tree.check(SECOND)
        (SECOND / tree.name / "d1/file").write_bytes(b"by the other node")
    tree.files["d1/file"] = b"by the other node"
    del tree.seen["d1/file"]
    tree.change()
    tree.check(FIRST)
    tree.check(SECOND)


def workers():
    return pids("goosefs-worker")


def restore_attributes(fd):
    """As tar(1) and cp(1) do before they close a file. An empty file keeps its date, so that its close has nothing to report."""
    if os.fstat(fd).st_size > 0:
        os.utime(fd, ns=(10**18, 10**18 + 7))
    os.fchown(fd, 1234, 5678)
    os.fchmod(fd, 0o754)


def is_restored(file):
    s = os.stat(file)
    dated = s.st_size == 0 or s.st_mtime_ns == 10**18 + 7
    return dated and (stat.S_IMODE(s.st_mode), s.st_uid, s.st_gid) == (
        0o754,
        1234,
        5678,
    )


def defer_attributes(tree, data=b"data"):
    """Returns an open file whose attributes only the client has, and its path on the other mount. The masters stay frozen."""
    send(signal.SIGCONT, masters())
    top = FIRST / f"{tree.name}.open"
    top.mkdir(exist_ok=True)
    for _ in range(ATTEMPTS):
        for _ in range(2):
            (top / "probe").mkdir()
            (top / "probe").rmdir()
        name = uuid.uuid4().hex
        fd = os.open(top / name, os.O_WRONLY | os.O_CREAT, 0o600)
        os.write(fd, data)
        if returns_without(
            [*masters(), *workers()], lambda fd=fd: restore_attributes(fd)
        ):
            send(signal.SIGCONT, workers())
            return fd, SECOND / top.name / name
        os.close(fd)
    sys.exit("each change of an open file waits")


def deferred_killed_client(tree):
    """The successor repeats the changes."""
    fd, other = defer_attributes(tree)
    send(signal.SIGKILL, client())
    send(signal.SIGKILL, masters())
    eventually("the other node has the attributes", lambda: is_restored(other))
    assert is_restored(fd)
    os.close(fd)
    assert is_restored(other)
    assert other.read_bytes() == b"data"


@contextlib.contextmanager
def delegation_taken_away():
    """The other node finds what the workers' log has, and no more."""
    frozen = list(client())
    freeze(frozen)
    send(signal.SIGKILL, masters())
    try:
        yield
    finally:
        send(signal.SIGCONT, frozen)


def deferred_frozen_client(tree):
    """A client that has lost its delegation repeats the changes itself."""
    fd, other = defer_attributes(tree)
    with delegation_taken_away():
        assert not is_restored(other)
    os.close(fd)
    assert is_restored(other)
    assert is_restored(FIRST / other.relative_to(SECOND))


def deferred_until_close(tree):
    """close(2) logs the changes, also of a file that has no length to report and stays open."""
    for _ in range(ATTEMPTS):
        fd, other = defer_attributes(tree, b"")
        if returns_without_masters(lambda fd=fd: os.close(os.dup(fd))):
            break
        os.close(fd)
    else:
        sys.exit("each close waits for the masters")
    with delegation_taken_away():
        assert is_restored(other)
    os.close(fd)


def never_deferred(tree):
    """A secret that is written next must not outlive the change that protects it."""
    for change in (lambda fd: os.fchmod(fd, 0o700), lambda fd: os.fchown(fd, -1, 99)):
        fd, _ = defer_attributes(tree)
        assert not returns_without(
            [*masters(), *workers()], lambda fd=fd, change=change: change(fd)
        )
        os.close(fd)


def deferred_only_if_created(tree):
    """Any other writer may be a successor's, for a file that nobody will close."""
    fd, other = defer_attributes(tree)
    send(signal.SIGCONT, masters())
    os.close(fd)
    file = FIRST / other.relative_to(SECOND)
    for mode in (0o755, 0o775, 0o777):
        fd = os.open(file, os.O_WRONLY)
        os.write(fd, b"edit")
        for _ in range(2):
            file.with_name("probe").mkdir()
            file.with_name("probe").rmdir()
        os.fstat(fd)
        assert not returns_without(
            [*masters(), *workers()], lambda fd=fd, mode=mode: os.fchmod(fd, mode)
        )
        os.close(fd)


def deferred_beyond_writer(tree):
    """The idle writer ends during an outage. Needs a short goosefs.user.rpc.retry.max.duration."""
    fd, other = defer_attributes(tree, b"")
    log = STATE / "first.log"
    eventually("the writer ends", lambda: "not closed properly" in log.read_text())
    try:
        os.close(fd)
        sys.exit("close succeeded although only the client has the changes")
    except OSError as error:
        assert error.errno in (errno.EHOSTUNREACH, errno.ETIMEDOUT), error
    send(signal.SIGCONT, masters())
    eventually("the other node has the attributes", lambda: is_restored(other))


def synced_directory(tree):
    thread = threading.Thread(target=os.fsync, args=(tree.fd,))
    thread.start()
    thread.join(FROZEN_S)
    waited = thread.is_alive()
    send(signal.SIGCONT, masters())
    thread.join()
    assert waited, "fsync returned although no master has the changes"
    tree.check(SECOND)


def refused_rename(tree):
    """A change that has to wait for the origin keeps no other change waiting."""
    send(signal.SIGCONT, masters())
    eventually("the origin has the files", lambda: tree.is_at(ORIGIN))
    directory, at_origin = tree.root / "d1", ORIGIN / tree.name / "d1"
    logs = list(STATE.glob("node/up/log/up-master-*.log"))
    back = threading.Thread(
        target=(directory / "moved").rename, args=[directory / "file"]
    )
    subprocess.run(["chattr", "+i", at_origin], check=True)
    try:
        (directory / "file").rename(directory / "moved")
        eventually("a refusal", lambda: any("d1/moved" in p.read_text() for p in logs))
        for name in ("x", "y"):
            (directory / name).mkdir()
            (directory / name).rmdir()
        back.start()
        back.join(FROZEN_S)
        with (FIRST / "elsewhere").open("wb") as f:
            os.fsync(f.fileno())
    finally:
        subprocess.run(["chattr", "-i", at_origin], check=True)
    back.join()


def remove_without_masters(top):
    """Whether the second half of a tree goes while the masters are frozen. They stay frozen if so."""
    leaves = [top / f"{n}/below" for n in range(12)]
    for leaf in leaves:
        leaf.mkdir(parents=True)
        (leaf / "file").write_bytes(b"gone")
    subprocess.run(["goosefs", "fs", "persist", "/"], check=True)  # ends the delegation
    assert len(list(top.rglob("file"))) == len(leaves)
    for leaf in leaves[:6]:
        shutil.rmtree(leaf.parent)
    return returns_without_masters(
        lambda: [shutil.rmtree(leaf.parent) for leaf in leaves[6:]]
    )


def removed_tree(tree):
    """A recursive removal gets the directories that it will come to in one request."""
    send(signal.SIGCONT, masters())
    names = (f"tree{n}" for n in range(ATTEMPTS))
    name = next((n for n in names if remove_without_masters(FIRST / n)), None)
    assert name, "each directory waits for the masters"
    send(signal.SIGKILL, client())
    send(signal.SIGKILL, masters())
    assert os.listdir(SECOND / name) == []
    eventually("an empty tree", lambda: not os.listdir(ORIGIN / name))


def is_leased(top):
    list(top.glob("*/*"))
    leased = returns_without_masters(lambda: list(top.glob("*/*")))
    send(signal.SIGCONT, masters())
    return leased


def remove_listed_without_masters(name):
    """Whether the first removal in a directory that another node has listed brings its delegation."""
    files = [Path(f"{name}/{n}/{k}") for n in range(12) for k in range(2)]
    for file in files:
        (FIRST / file).parent.mkdir(parents=True, exist_ok=True)
        (FIRST / file).touch()
    subprocess.run(["goosefs", "fs", "persist", "/"], check=True)
    eventually("the second mount's leases", lambda: is_leased(SECOND / name))
    for top in SECOND, FIRST:
        assert len(list((top / name).glob("*/*"))) == len(files)
    for file in files[:-1]:
        (FIRST / file).unlink()
    delegated = returns_without_masters((FIRST / files[-1]).unlink)
    send(signal.SIGCONT, masters())
    assert not list((SECOND / name).glob("*/*"))
    return delegated


def removed_listed_tree(_tree):
    send(signal.SIGCONT, masters())
    assert any(remove_listed_without_masters(f"listed{n}") for n in range(ATTEMPTS))


def change_looked_up_names(top, n):
    """Whether names that were only looked up change while the masters are frozen."""

    def change():
        (top / f"new{n}").write_bytes(b"new")
        (top / f"old{n}").unlink()

    for _ in range(2):
        (top / "probe").mkdir()
        (top / "probe").rmdir()
    assert (top / f"old{n}").exists()
    assert not (top / f"new{n}").exists()
    return returns_without_masters(change)


def large_directory(_tree):
    """A directory that is too large to list is delegated, too."""
    send(signal.SIGCONT, masters())
    names = {f"old{n}" for n in range(LISTED + 100)}
    (STATE / "large").mkdir()
    for name in names:
        (STATE / "large" / name).touch()
    (STATE / "large").rename(ORIGIN / "large")
    eventually("the directory appears", (FIRST / "large").exists)

    for n in range(ATTEMPTS):
        names ^= {f"old{n}", f"new{n}"}
        if change_looked_up_names(FIRST / "large", n):
            break
    else:
        sys.exit("each change waits for the masters")
    send(signal.SIGKILL, client())
    send(signal.SIGKILL, masters())
    assert set(os.listdir(SECOND / "large")) == names
    assert (SECOND / f"large/new{n}").read_bytes() == b"new"
    eventually("the origin follows", lambda: set(os.listdir(ORIGIN / "large")) == names)


def logs_in(directory, text=b"draft"):
    for path in directory.glob("*/*"):
        with contextlib.suppress(FileNotFoundError):  # a running worker drops old logs
            if text in path.read_bytes()[HEADER:]:
                yield path


def worker_of(directory):
    (properties,) = STATE.glob(f"node/up/run/{directory.parts[-3]}.*")
    return pids("goosefs-worker", str(properties))


def workers_with_last_change(tree):
    """A record has a name behind its length."""
    name = b"d%d" % tree.rounds
    for directory in (STATE / "node").glob("**/goosefsworker/written"):
        if set(logs_in(directory)) & set(logs_in(directory, bytes([len(name)]) + name)):
            yield from worker_of(directory)


def cut_off_node(tree):
    """The other node has waited for a minute, so the last changes are given up. fsync has to say so."""
    frozen = [*client(), *workers_with_last_change(tree)]
    assert len(frozen) == 3
    send(signal.SIGSTOP, frozen)
    send(signal.SIGKILL, masters())
    try:
        names = os.listdir(SECOND / tree.name)
    finally:
        send(signal.SIGCONT, frozen)
    assert f"d{tree.rounds}" not in names
    expect_reported_loss(tree)


def expect_reported_loss(tree):
    try:
        os.fsync(tree.fd)
        sys.exit("fsync has hidden the loss")
    except OSError as error:
        assert error.errno == errno.EIO
    os.fsync(tree.fd)


def lose_power(tree, damaged, others_later=False, spared=(), text=b"draft"):
    """So many workers return with zeros in place of the logs that have `text`. Returns the workers that stay frozen, as `spared` do."""
    # First, since a child process flushes the files that it inherits.
    boot_id = STATE / f"{tree.name}.boot_id"
    boot_id.write_text(f"{uuid.uuid4()}\n")
    subprocess.run(["mount", "--bind", boot_id, BOOT_ID], check=True)
    victims = [*client(), *pids("goosefs-worker"), *masters()]
    send(signal.SIGSTOP, {*victims, *spared})
    directories = sorted((STATE / "node").glob("**/goosefsworker/written"))
    assert len(directories) == 2
    for directory in directories[:damaged]:
        logs = list(logs_in(directory, text))
        assert logs
        for log in logs:
            size = log.stat().st_size
            os.truncate(log, HEADER)
            os.truncate(log, size + 100)
    frozen = [p for d in directories[damaged:] if others_later for p in worker_of(d)]
    send(signal.SIGKILL, set(victims) - {*frozen, *spared})
    return frozen


def late_intact_log(tree):
    """The leader must not be content with the log in doubt, however long after it the other one comes."""
    frozen = lose_power(tree, 1, others_later=True)
    late = threading.Timer(6, send, (signal.SIGCONT, frozen))
    late.start()
    tree.check(SECOND)
    late.join()
    os.fsync(tree.fd)


def one_zeroed_log(tree):
    lose_power(tree, 1)
    tree.check(SECOND)
    expect_reported_loss(tree)  # nothing proves that the other log was complete


def zeroed_logs(tree):
    lose_power(tree, 2)
    assert f"d{tree.rounds}" not in os.listdir(SECOND / tree.name)
    expect_reported_loss(tree)


class SyncedLog:
    """An open file whose last synced lines no master has heard of. The masters stay frozen."""

    def __init__(self, tree, held_open=False):
        send(signal.SIGCONT, masters())
        self.name = f"{tree.name}.log"
        self.fd = os.open(FIRST / self.name, os.O_WRONLY | os.O_CREAT)
        self.reader = (SECOND / self.name).open("rb") if held_open else None
        self.data = b""
        for attempt in range(ATTEMPTS):
            # lose_power() finds the present delegation's log by this name.
            (FIRST / f"{self.name}.{attempt}").touch()
            for _ in range(3):
                self.append()
            if returns_without_masters(self.append):
                return
        sys.exit("each fsync waits for the masters")

    def append(self):
        line = b"%d\n" % len(self.data)
        os.write(self.fd, line)
        os.fsync(self.fd)
        self.data += line


def synced_growth(tree):
    """The workers' log has the synced length."""
    log = SyncedLog(tree)
    with delegation_taken_away():
        assert (SECOND / log.name).read_bytes() == log.data
    log.append()
    os.close(log.fd)


def synced_growth_after_rename(tree):
    """fsync still puts the names that were changed before it into the journal."""
    log = SyncedLog(tree)
    send(signal.SIGCONT, masters())

    def rename_and_append():
        os.rename(FIRST / log.name, FIRST / f"{log.name}.old")
        log.append()

    assert not returns_without_masters(rename_and_append)
    os.close(log.fd)


def read_to_stat_size(path):
    """As tar does."""
    size = path.stat().st_size
    with path.open("rb") as file:
        return file.read(size)


def read_to_end(path):
    """As a database does."""
    with path.open("r+b") as file:
        return os.pread(file.fileno(), file.seek(0, os.SEEK_END), 0)


def read_under_lock(file):
    """As the next holder of a lock does, which has had the file open all along."""
    with file:
        fcntl.flock(file, fcntl.LOCK_SH)
        return os.pread(file.fileno(), os.fstat(file.fileno()).st_size, 0)


def synced_growth_in_lost_logs(tree):
    """Only the workers' files have the synced length, and the writer's node stays away."""
    log = SyncedLog(tree, held_open=True)
    writer = [*client(), *pids("fuse-keeper")]
    lose_power(tree, 2, spared=writer, text=log.name.encode())
    other = SECOND / log.name
    try:
        assert log.name in os.listdir(SECOND)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            readers = (Path.read_bytes, read_to_stat_size, read_to_end)
            found = [pool.submit(reader, other) for reader in readers]
            found.append(pool.submit(read_under_lock, log.reader))
            assert [each.result() for each in found] == [log.data] * len(found)
        assert (
            "waiting for a file's synced length" in (STATE / "second.log").read_text()
        )
    finally:
        send(signal.SIGCONT, writer)
    with contextlib.suppress(OSError):
        os.close(log.fd)
    eventually("the file is at the origin", (ORIGIN / log.name).exists)
    assert (ORIGIN / log.name).read_bytes() == log.data


def synced_growth_of_successor(tree):
    """The same, but the writer's node lives, and its next client goes on with the file."""
    log = SyncedLog(tree)
    lose_power(tree, 2, text=log.name.encode())
    with contextlib.suppress(OSError):  # tells of the lost log, once
        os.fsync(tree.fd)
    log.append()
    assert read_to_stat_size(SECOND / log.name) == log.data
    os.close(log.fd)


def go_back_to(journals):
    """Restarts the masters on these journals. A single one founds a new group."""
    supervisor = {parent_of(pid) for pid in masters()}
    freeze(supervisor)
    send(signal.SIGKILL, masters())
    eventually("no master", lambda: not list(masters()))
    for directory in PODS.glob("up-master-*/*"):
        if directory.name in ("journal", "metastore"):
            shutil.rmtree(directory)
    restored = [j.rename(PODS / j.name / "journal") for j in list(journals.iterdir())]
    send(signal.SIGCONT, supervisor)
    if len(restored) > 1:
        return
    properties = (STATE / "mount.properties").read_text()
    address = re.search(r"journal.addresses=([^,]*)", properties)[1]
    found = ["goosefs", "fsadmin", "journal", "quorum", "found", "-address", address]
    eventually("a new group", lambda: subprocess.call(found) == 0, 0.5)


def old_journal(tree, pods="up-master-0"):
    send(signal.SIGCONT, masters())
    with open(FIRST / "checkpoint", "wb", buffering=0) as file:
        file.write(b"first.")
        os.fsync(file.fileno())
        tree.change_without_masters()
        for pod in PODS.glob(pods):
            shutil.copytree(pod / "journal", STATE / "old" / pod.name)
        send(signal.SIGCONT, masters())
    subprocess.run(["goosefs", "fs", "persist", "/"], check=True)
    assert (SECOND / "checkpoint").read_bytes() == b"first."

    go_back_to(STATE / "old")
    last = f"{tree.name}/d{tree.rounds}/file"
    for name in (last, "checkpoint"):
        (FIRST / name).write_bytes(b"second")
    assert (
        (SECOND / last).read_bytes()
        == (SECOND / "checkpoint").read_bytes()
        == b"second"
    )


def all_old_journals(tree):
    old_journal(tree, "up-master-*")


def killed_node(tree):
    """No successor comes, and nobody asks for the directory."""
    victims = [*client(), *pids("fuse-keeper"), *pids("goosefs-worker"), *masters()]
    send(signal.SIGSTOP, victims)
    send(signal.SIGKILL, victims)


for case in [globals()[name] for name in sys.argv[3:]]:
    print(case.__name__, flush=True)
    changed = Tree(case.__name__)
    changed.change_without_masters()
    case(changed)
    os.close(changed.fd)
    if case not in (cut_off_node, zeroed_logs, old_journal, all_old_journals):
        eventually("the origin has all changes", lambda t=changed: t.is_at(ORIGIN))
