"""Directories in buckets that keep old versions."""

import os
import shutil
from pathlib import Path

from cases import case, expect, raise_error, same
from data_set import DataSet, eventually


def directories_of(directory):
    return sorted(
        str(Path(parent, name).relative_to(directory))
        for parent, names, _ in os.walk(directory, onerror=raise_error)
        for name in names
    )


@case("versions", "versioned rmdir", shared=False)
def versioned_directories(t):
    """Some stores go on listing the prefixes of deleted objects."""
    t.origin = t.new_origin("prefixes")
    t.origin.keep_versions()
    deleted = ["before/a/f", "kept/a/a/f", "kept/b/a"]
    for name in [*deleted, "kept/b/f", "removed/a/b/f", "reused/a/f", "foreign/a/f"]:
        t.origin.put(name, b"1")
    for name in deleted:
        t.origin.delete(name)
    options = {**t.origin.options, "goosefs.user.file.metadata.sync.interval": "0"}
    with t.mounted(DataSet(t.origin.uri, options)) as data_set:
        shutil.rmtree(t.dir / "removed")
        shutil.rmtree(t.dir / "reused")
        data_set.persist()
        (t.dir / "kept").rename(t.dir / "reused")
        data_set.persist()
        t.origin.delete("foreign/a/f")
        t.origin.put("removed/a/c/f", b"2")
        left = ["removed", "removed/a", "removed/a/c", "reused", "reused/b"]

        def check():
            try:
                same(directories_of(t.dir), left, "directories")
            except FileNotFoundError as vanished:
                raise AssertionError from vanished

        eventually(check)
        expect(t, {"reused/b/f": b"1", "removed/a/c/f": b"2"})


@case("versions", "versioned rmdir", shared=False)
def versioned_resume(t):
    """A new cluster must not offer a removed checkpoint as the latest."""
    t.origin = t.new_origin("resumed")
    t.origin.keep_versions()
    with t.mounted(DataSet(t.origin.uri, t.origin.options)) as data_set:
        for step in "123":
            (t.dir / "run" / step / "rank").mkdir(parents=True)
            (t.dir / "run" / step / "rank/f").write_bytes(b"1")
        data_set.persist()
        shutil.rmtree(t.dir / "run/3")
    with t.mounted(DataSet(t.origin.uri, t.origin.options)):
        same(sorted(os.listdir(t.dir / "run")), ["1", "2"], "checkpoints")


@case("versions", shared=False)
def versioned_directory_replaces_file(t):
    """Either the store lists the directory's files, or write-back waits and says why."""
    t.origin = t.new_origin("retyped")
    t.origin.keep_versions()
    t.origin.put("d", b"file")
    with t.mounted(DataSet(t.origin.uri, t.origin.options)) as data_set:
        (t.dir / "d").unlink()
        (t.dir / "d").mkdir()
        (t.dir / "d/f").write_bytes(b"1")

        def is_saved():
            try:
                data_set.run("fs", "persist", "--timeout", "1s", "/")
            except AssertionError as failure:
                if "rename the directory" not in str(failure):
                    raise
                return False
            return True

        if eventually(is_saved):
            expect(t, {"d/f": b"1"})
        (t.dir / "d").rename(t.dir / "e")
        expect(t, {"e/f": b"1"})


@case("versions", "versioned rmdir", "retention", shared=False)
def retained_versions(t):
    """Checkpoints rotate under an object lock, each round with a new cluster."""
    t.origin = t.new_origin("retained")
    t.origin.retain_versions()
    with t.mounted(DataSet(t.origin.uri, t.origin.options)) as data_set:
        for name in ["gone", "best", "next"]:
            (t.dir / name / "vacant").mkdir(parents=True)
            (t.dir / name / "f").write_bytes(name.encode())
        (t.dir / "next").chmod(0o710)
        data_set.persist()
        shutil.rmtree(t.dir / "gone")
        shutil.rmtree(t.dir / "best")
    with t.mounted(DataSet(t.origin.uri, t.origin.options)):
        (t.dir / "next").rename(t.dir / "best")
    with t.mounted(DataSet(t.origin.uri, t.origin.options)):
        same((t.dir / "best").stat().st_mode, 0o40710, "mode")
        same(directories_of(t.dir), ["best", "best/vacant"], "directories")
        expect(t, {"best/f": b"next"})
