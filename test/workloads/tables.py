"""Workloads with tables and arrays: pyarrow, DuckDB, SQLite and h5py."""

import hashlib
from contextlib import closing

ROWS = 200_000


def write_arrow(directory, other):
    import numpy
    import pyarrow.dataset
    import pyarrow.parquet

    ids = numpy.arange(ROWS)
    values = numpy.random.default_rng(1).integers(1 << 40, size=ROWS)
    table = pyarrow.table({"id": ids, "part": ids % 20, "value": values})
    for rows in (table, table.slice(0, ROWS // 2)):
        pyarrow.dataset.write_dataset(
            rows,
            directory / "parts",
            format="parquet",
            partitioning=["part"],
            partitioning_flavor="hive",
            existing_data_behavior="delete_matching",
        )
    pyarrow.parquet.write_table(table, directory / "one.parquet", row_group_size=20_000)
    with pyarrow.ipc.new_file(directory / "one.arrow", table.schema) as writer:
        writer.write(table)


def read_arrow(directory):
    import pyarrow.dataset
    import pyarrow.parquet

    parts = pyarrow.dataset.dataset(directory / "parts", partitioning="hive")
    for table in (
        parts.to_table(),
        parts.to_table(filter=pyarrow.dataset.field("part") == 7),
        pyarrow.parquet.read_table(
            directory / "one.parquet", filters=[("id", ">", 150_000)]
        ),
        pyarrow.ipc.open_file(
            pyarrow.memory_map(str(directory / "one.arrow"))
        ).read_all(),
    ):
        values = table.sort_by("id")["value"].to_numpy()
        yield len(values), hashlib.sha256(values).hexdigest()


def write_duckdb(directory, other):
    import duckdb

    with duckdb.connect(directory / "data.duckdb") as db:
        db.sql(
            f"CREATE TABLE t AS SELECT i, i % 10 AS part, md5(i::TEXT) AS text FROM range({ROWS}) r(i)"
        )
    with duckdb.connect(directory / "data.duckdb") as db:
        db.sql("DELETE FROM t WHERE i % 7 = 0")
        db.sql("CHECKPOINT")
        db.sql("UPDATE t SET text = upper(text) WHERE part = 3")
        db.sql(f"COPY t TO '{directory}/parts' (FORMAT parquet, PARTITION_BY part)")
        db.sql(f"COPY t TO '{directory}/t.csv'")


def read_duckdb(directory):
    import duckdb

    with duckdb.connect(directory / "data.duckdb", read_only=True) as db:
        for source in ("t", f"'{directory}/parts/*/*.parquet'", f"'{directory}/t.csv'"):
            yield db.sql(
                f"SELECT count(*), md5(string_agg(text ORDER BY i)) FROM {source}"
            ).fetchall()


JOURNAL_MODES = ("delete", "wal")


def write_sqlite(directory, other):
    import sqlite3

    for mode in JOURNAL_MODES:
        with closing(sqlite3.connect(directory / f"{mode}.db")) as db:
            assert db.execute(f"PRAGMA journal_mode={mode}").fetchone() == (mode,)
            db.execute("CREATE TABLE t (id INTEGER PRIMARY KEY, text TEXT UNIQUE)")
            for commit in range(50):
                rows = ((f"{commit}-{row}" * 30,) for row in range(100))
                db.executemany("INSERT INTO t (text) VALUES (?)", rows)
                db.commit()
            db.execute("DELETE FROM t")
            db.rollback()
            db.execute("DELETE FROM t WHERE id % 3 = 0")
            db.commit()
            db.execute("VACUUM")


def read_sqlite(directory):
    import sqlite3

    for mode in JOURNAL_MODES:
        with closing(sqlite3.connect(directory / f"{mode}.db")) as db:
            assert db.execute("PRAGMA integrity_check").fetchall() == [("ok",)]
            rows = db.execute("SELECT * FROM t ORDER BY id").fetchall()
            yield mode, len(rows), hashlib.sha256(repr(rows).encode()).hexdigest()


def write_h5py(directory, other):
    import h5py
    import numpy

    random = numpy.random.default_rng(2)
    with h5py.File(directory / "data.h5", "w") as file:
        file.create_dataset("flat", data=random.random((1000, 1000)))
        file.create_dataset(
            "grown", (0, 256), "f4", maxshape=(None, 256), compression="gzip"
        )
    for path in (directory, other, directory):
        with h5py.File(path / "data.h5", "r+") as file:
            grown = file["grown"]
            grown.resize(len(grown) + 1000, axis=0)
            grown[-1000:] = random.random((1000, 256))
            file["flat"][::100, 5] = len(grown)
            file.attrs["rows"] = len(grown)


def read_h5py(directory):
    import h5py

    with h5py.File(directory / "data.h5") as file:
        yield file.attrs["rows"]
        for name, dataset in file.items():
            yield name, dataset.shape, hashlib.sha256(dataset[:]).hexdigest()
