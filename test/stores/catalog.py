"""The stores of the suite, and what each of them cannot do by itself.

This is the only place where a case is left out. The manual's table of stores is written from it:

    catalog.py --names | --table | --check FILE
"""

import sys
from dataclasses import dataclass, field
from pathlib import Path

# What a case may need of a store.
FEATURES = {
    "attributes": "type, metadata",
    "tags": "tags",
    "prefix": "key limited to a prefix",
    "versions": "versioning",
    "sts": "AssumeRole",
    "reuse": "file replaces directory",
    "tree": "links, modes, times",
}


@dataclass(frozen=True)
class Store:
    title: str
    tested: str
    scheme: str = "s3"
    lacks: dict[str, str] = field(default_factory=dict)  # feature: why
    conditions: str = (
        "all"  # the uploads that it can make conditional: all, new files, none
    )
    rewrites: str = ""  # characters that the store itself does not keep in names
    refuses: str = ""  # those that can be read in names, but not written
    service: str = ""  # the directory in services/ with its client and its own cases
    read_only: bool = False


NOT_IN_HDFS = dict.fromkeys(["attributes", "tags", "versions", "sts", "tree"], "none")
NOT_IN_AZURE = {"sts": "none", "rclone": "not read", "hyphens": "none"}
NO_RETENTION = {"retention": "not set up"}
NOT_IN_AZURE_NAMES = "\\."  # a backslash, and a dot at the end

STORES = {
    "minio": Store("MinIO", "real, 2025-01-20"),
    "ceph": Store("Ceph RGW", "real, 16.2.15", lacks={"sts": "not set up"}),
    "seaweedfs": Store(
        "SeaweedFS",
        "real, 4.18",
        lacks={"sts": "not set up", "reuse": "**loses it**", "tree": "files only"}
        | {"versioned rmdir": "ignores the DELETE of a marker"},
        rewrites="\\",
    ),
    "versitygw": Store("versitygw", "real, 1.8.0", lacks={"sts": "none"}),
    "rclone": Store(
        "`rclone serve s3`",
        "real, 1.73.3",
        lacks=dict.fromkeys(["tags", "prefix", "versions", "sts"], "none")
        | {"tree": "as uploaded"},
        conditions="none",
        rewrites="\u0301",  # it normalizes Unicode
    ),
    "moto": Store(
        "moto",
        "real, 5.2.7",
        lacks={"prefix": "checks no keys", "retention": "refuses copies"},
    ),
    "hdfs": Store(
        "HDFS", "real, 3.5.0", "webhdfs", NOT_IN_HDFS, "new files", rewrites=":"
    ),
    "httpfs": Store(
        "HttpFS",
        "real, 3.5.0",
        "webhdfs",
        NOT_IN_HDFS,
        "new files",
        rewrites=":",
        refuses="<>&\"'",  # it would escape the target of a rename as HTML
    ),
    "mock-aws": Store("Amazon S3", "mock", lacks={"sts": "not mocked"}),
    "mock-gcs": Store(
        "Google Cloud Storage, HMAC key",
        "mock",
        lacks={"tags": "none", "sts": "none"},
        conditions="none",
    ),
    "mock-r2": Store(
        "Cloudflare R2",
        "mock",
        lacks=dict.fromkeys(["tags", "versions", "sts"], "none"),
    ),
    "mock-cos": Store(
        "Tencent COS", "mock", "cosn", {"sts": "not supported"}, "new files"
    ),
    "mock-oss": Store(
        "Alibaba OSS", "mock", "oss", {"sts": "not supported"}, "new files"
    ),
    "gcs-server": Store(
        "`gs://`, fake-gcs-server",
        "emulator, 1.56.1",
        "gs",
        dict.fromkeys(["tags", "sts", "tokens", "conditional deletes"], "none")
        | {"prefix": "checks no keys", "rclone": "not read"}
        | NO_RETENTION,
        service="gcs",
    ),
    "gcs-strict": Store(
        "`gs://`",
        "mock",
        "gs",
        {"tags": "none", "sts": "none", "rclone": "not read"} | NO_RETENTION,
        service="gcs",
    ),
    "azure-azurite": Store(
        "Azurite",
        "emulator, 3.37.0",
        "wasb",
        NOT_IN_AZURE | {"prefix": "none", "versions": "not emulated", "dfs": "none"},
        rewrites=NOT_IN_AZURE_NAMES,
        service="azure_blob",
    ),
    "azure-hns": Store(
        "Azure, hierarchical",
        "mock",
        "abfs",
        NOT_IN_AZURE | {"tags": "none", "versions": "none", "flat": "no"},
        rewrites=NOT_IN_AZURE_NAMES,
        service="azure_blob",
    ),
    "hub": Store("Hugging Face hub", "mock", "hf", service="hub", read_only=True),
}


def table() -> str:
    rows = [["store", "tested", "conditional writes", *FEATURES.values()]]
    for store in STORES.values():
        cells = [store.lacks.get(feature, "passes") for feature in FEATURES]
        if not store.read_only:  # every column is about writes
            rows.append([store.title, store.tested, store.conditions, *cells])
    lines = ["| " + " | ".join(row) + " |" for row in rows]
    lines.insert(1, "|---" * len(rows[0]) + "|")
    return "\n".join(lines) + "\n"


def main(arguments: list[str]) -> None:
    match arguments:
        case ["--names"]:
            print(*STORES)
        case ["--table"]:
            print(table(), end="")
        case ["--check", manual]:
            if f"\n\n{table()}\n" not in Path(manual).read_text():
                sys.exit(f"{manual} should have this table of stores:\n\n{table()}")
        case _:
            sys.exit(__doc__)


if __name__ == "__main__":
    main(sys.argv[1:])
