"""killed_writer.py FIRST SECOND: a program writes through FIRST, whose client is killed, and goes on. What fsync(2) or
close(2) has acknowledged then is there for SECOND: the length, the bytes and the date."""
import os
import sys

from client_kill import kill_client

first, second = sys.argv[1:]


def kill():
    if not kill_client(first):
        sys.exit("the client is not there")


def write(data, at=0):
    return lambda fd: os.pwrite(fd, data, at)


def small_writes(data):
    return lambda fd: [os.pwrite(fd, data[at:at + 100], at) for at in range(0, len(data), 100)]


def date(seconds):
    return lambda fd: os.utime(fd, (seconds, seconds))


SOME, OTHER = b"x" * 100_000, b"y" * 100_000
# What is synced before the last changes; these; how the program goes on after the kill; what is there then.
CASES = [
    ("a new file", [], [write(SOME)], os.fsync, SOME, None),
    ("a new file that is closed", [], [write(SOME)], os.close, SOME, None),
    ("more bytes", [write(SOME)], [write(SOME, 100_000)], os.fsync, SOME + SOME, None),
    ("fewer bytes", [write(SOME)], [lambda fd: os.ftruncate(fd, 5)], os.fsync, SOME[:5], None),
    ("other bytes", [write(SOME)], [write(OTHER)], os.fsync, OTHER, None),
    ("other bytes and a date", [write(SOME)], [write(OTHER), date(10**9)], os.fsync, OTHER, 10**9),
    ("a date", [write(SOME), date(10**9)], [], os.fsync, SOME, 10**9),
    ("buffered writes", [], [small_writes(SOME)], os.fsync, SOME, None),
    ("buffered writes in place and a date", [write(SOME)], [small_writes(OTHER), date(10**9)], os.close, OTHER, 10**9),
]

wrong = 0
for number, (what, synced, changes, goes_on, bytes_then, date_then) in enumerate(CASES):
    name = f"/written{number}"
    fd = os.open(first + name, os.O_CREAT | os.O_EXCL | os.O_RDWR, 0o644)
    for change in synced:
        change(fd)
    os.fsync(fd)
    with open(second + name, "rb") as f:  # so that its kernel has pages
        f.read()
    for change in changes:
        change(fd)
    kill()
    goes_on(fd)
    status = os.stat(second + name)
    with open(second + name, "rb") as f:
        found = f.read()
    if found != bytes_then or status.st_size != len(bytes_then):
        print(f"{what}: {status.st_size} bytes, read {len(found)}, expected {len(bytes_then)}: wrong")
        wrong += 1
    if date_then is not None and status.st_mtime != date_then:
        print(f"{what}: the date is {status.st_mtime}, expected {date_then}")
        wrong += 1
    if goes_on != os.close:
        os.close(fd)
sys.exit(wrong)
