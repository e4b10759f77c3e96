"""Runs the cases against a store that has been started, and writes their results to $STATE/results.

conformance.py STORE[/CASE]
"""

import sys
import time
import traceback
from importlib import import_module

import tree_cases  # noqa: F401  (adds to CASES)
import versioned_cases  # noqa: F401  (adds to CASES)
from cases import CASES
from catalog import STORES
from clients import Bucket, Hdfs, MockBucket
from data_set import STATE, DataSet


class Test:
    """What a case works with: `origin` at the store, and the same directory as `dir` in the mount."""

    def __init__(self, name):
        self.name, self.store = name, STORES[name]
        self.origin = self.data_set = self.dir = None

    def new_origin(self, name):
        if self.store.service:
            client = import_module(f"services.{self.store.service}.client")
            return client.new_origin(self.name, name)
        kind = MockBucket if self.name.startswith("mock-") else Bucket
        kind = Hdfs if self.store.scheme == "webhdfs" else kind
        return kind(self.store.scheme, name).create()

    def mounted(self, data_set, directory=""):
        self.data_set, self.dir = data_set, data_set.mount / directory
        return data_set


def attempt(name, action):
    began = time.monotonic()
    try:
        action()
        verdict, text = "passed", f"{time.monotonic() - began:.1f} s"
    except Exception as error:  # noqa: BLE001, any error is the case's verdict
        traceback.print_exc()
        verdict, text = "failed", " ".join(str(error).split()) or repr(error)
    with open(STATE / "results", "a") as results:
        print(verdict, name, text, sep="\t", file=results)
    return verdict == "passed"


def run_shared(store, names):
    root = Test(store).new_origin("data")
    prepared = []
    for name in names:
        test = Test(store)
        test.origin = root.below(name)
        steps = CASES[name].function(test)
        next(steps)
        prepared.append((name, test, steps))

    data_set = None
    for name, test, steps in prepared:
        writable = not test.store.read_only
        data_set = data_set or DataSet(root.uri, root.options, writable=writable)
        test.mounted(data_set, name)
        # Write-back that is stuck would fail the following cases too.
        if not attempt(name, lambda steps=steps: next(steps, None)):
            data_set.stop()
            data_set = None
    if data_set:
        attempt("final-state", data_set.finish)


def main(wanted):
    store, _, only = wanted.partition("/")
    if store in STORES and STORES[store].service:
        import_module(f"services.{STORES[store].service}.cases")  # adds to CASES
    if store not in STORES or (only and only not in CASES):
        sys.exit(f"stores: {' '.join(STORES)}\ncases: {' '.join(CASES)}")

    names = []
    for name in [only] if only else CASES:
        lacks = [need for need in CASES[name].needs if need in STORES[store].lacks]
        if CASES[name].writes and STORES[store].read_only:
            print(f"n/a     stores/{store}/{name}: read-only", flush=True)
        elif lacks:
            why = STORES[store].lacks[lacks[0]]
            print(f"n/a     stores/{store}/{name}: {lacks[0]}: {why}", flush=True)
        else:
            names.append(name)

    run_shared(store, [name for name in names if CASES[name].shared])
    for name in names:
        if not CASES[name].shared:
            attempt(name, lambda name=name: CASES[name].function(Test(store)))


if __name__ == "__main__":
    main(sys.argv[1])
