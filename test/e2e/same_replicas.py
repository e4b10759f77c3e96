"""Masters that have applied the same journal entries have the same namespace, byte for byte.

same_replicas.py DIRECTORY: compares the metastores of the running masters of one data set.
"""

import ctypes
import sys
import time
from pathlib import Path

LMDB = ctypes.CDLL("liblmdb.so.0")
MDB_RDONLY, MDB_NEXT, MDB_NOTFOUND = 0x20000, 8, -30798
STATE = (b"meta", b"state")


class Value(ctypes.Structure):
    _fields_ = (("size", ctypes.c_size_t), ("data", ctypes.c_void_p))

    def __bytes__(self):
        return ctypes.string_at(self.data, self.size)


def opened(function, *arguments):
    """LMDB's functions return a handle in their last argument."""
    handle = ctypes.c_void_p()
    status = function(*arguments, ctypes.byref(handle))
    assert status == 0, (function.__name__, status)
    return handle


def records(transaction, table):
    number = opened(LMDB.mdb_dbi_open, transaction, table, 0)
    cursor = opened(LMDB.mdb_cursor_open, transaction, number)
    key, value = Value(), Value()
    pointers = ctypes.byref(key), ctypes.byref(value)
    while (status := LMDB.mdb_cursor_get(cursor, *pointers, MDB_NEXT)) == 0:
        yield bytes(key), bytes(value)
    assert status == MDB_NOTFOUND, status
    LMDB.mdb_cursor_close(cursor)


def namespace(directory):
    environment = opened(LMDB.mdb_env_create)
    LMDB.mdb_env_set_maxdbs(environment, 64)
    assert LMDB.mdb_env_open(environment, bytes(directory), MDB_RDONLY, 0) == 0
    transaction = opened(LMDB.mdb_txn_begin, environment, None, MDB_RDONLY)
    content = {
        (table, key): value
        for table, _ in list(records(transaction, None))
        for key, value in records(transaction, table)
    }
    LMDB.mdb_txn_abort(transaction)
    LMDB.mdb_env_close(environment)
    return content


def at_one_index(root):
    deadline = time.monotonic() + 120  # a killed master may wait for its restart
    while True:
        found = [namespace(p) for p in root.glob("pods/*/*/metastore/ns-*")]
        indexes = [int.from_bytes(n.get(STATE, b"")[8:16], "little") for n in found]
        if len(found) > 1 and len(set(indexes)) == 1:
            return found
        assert time.monotonic() < deadline, f"applied indexes: {indexes}"
        time.sleep(0.05)


first, *others = at_one_index(Path(sys.argv[1]))
differences = [
    f"{key}: {first.get(key)} and {other.get(key)}"
    for other in others
    for key in sorted(first.keys() | other.keys())
    if first.get(key) != other.get(key)
]
assert not differences, "\n".join([f"{len(differences)} differences", *differences[:9]])
print(f"{len(others) + 1} masters have the same {len(first)} records")
