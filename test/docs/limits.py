"""The numbers of docs/reference/limits.md against the constants that enforce them."""

import re
from pathlib import Path

import c_source
import tree

PAGE = "docs/reference/limits.md"
MASTER = "goosefs/master/"
NAMESPACE = MASTER + "namespace/ns_priv.h"
LOCKS = MASTER + "namespace/locks_priv.h"
OBJECT = "controller/include/gfs/controller/object.h"
PROPS = "lib/base/props_"
YAML = "lib/yaml/include/gfs/yaml/yaml.h"

# Row: file, constant, and optionally what to add to it.
CONSTANTS = {
    "file name": (NAMESPACE, "GFSI_NAME_MAX"),
    "path": (NAMESPACE, "GFSI_PATH_MAX", -1),  # without its NUL
    "bucket key, with the mount's prefix": ("goosefs/ufs/s3/upload.c", "KEY_MAX"),
    "holes in a file for a bucket or HDFS": (
        "goosefs/worker/tasks/upload_file.c",
        "HOLES_MAX",
    ),
    "reported holes per file": (
        "goosefs/ticket/include/gfs/ticket/holes.h",
        "GFS_HOLES_MAX",
    ),
    "hard links per file": (NAMESPACE, "GFSI_LINKS_MAX", 1),  # with the first name
    "extended attributes per file": (NAMESPACE, "GFSI_XATTRS_MAX"),
    "extended attribute value": (NAMESPACE, "GFSI_XATTR_MAX"),
    "entries per origin directory": ("goosefs/ufs/ufs.c", ".entries"),
    "web index page": ("goosefs/ufs/ufs.c", ".index_bytes"),
    "sorted `goosefs fs ls`": ("goosefs/cli/fs_list.c", "SORT_MAX"),
    "open files": ("goosefs/fuse/inode/readers.h", "GFSI_FILES_MAX"),
    "files open for writing": (
        "mounter/include/gfs/mounter/session.h",
        "GFS_SESSION_WRITERS_MAX",
    ),
    "files with a write buffer": (
        "mounter/include/gfs/mounter/session.h",
        "GFS_SESSION_BUFFERS_MAX",
    ),
    "directories of one delegation": (
        "goosefs/ticket/include/gfs/ticket/change_log.h",
        "GFS_DELEGATION_DIRS_MAX",
    ),
    "open directories": ("goosefs/fuse/inode/dir_table.h", "GFSI_DIRS_MAX"),
    "concurrent requests": (
        "goosefs/fuse/include/gfs/fuse/server.h",
        "GFS_FUSE_THREADS_MAX",
    ),
    "waiting cluster locks": (
        "goosefs/fuse/locks/lock_waits.h",
        "GFSI_LOCKS_WAITING_MAX",
    ),
    "origin mounts by `goosefs fs mount`": (NAMESPACE, "GFSI_MOUNTS_MAX"),
    "pinned paths": (MASTER + "service/policy_priv.h", "GFSI_PINS_MAX"),
    "paths with a TTL": (MASTER + "service/policy_priv.h", "GFSI_TTLS_MAX"),
    "paths per load": (
        MASTER + "service/loads/load_job_priv.h",
        "GFSI_LOAD_TARGETS_MAX",
    ),
    "copies per pin": (MASTER + "registry/load_priv.h", "GFSI_LOAD_COPIES_MAX"),
    "recorded loads": (MASTER + "service/loads/load_job_priv.h", "GFSI_LOADS_MAX"),
    "cluster lock ranges per file": (LOCKS, "GFSI_LOCKS_MAX"),
    "cluster locks": (LOCKS, "GFSI_LOCKED_MAX"),
    "connections per master": ("lib/rpc/accept.c", "PLACES_MAX"),
    "write-back operations in progress": (
        MASTER + "writeback/follow_priv.h",
        "GFSI_STEPS_ACTIVE_MAX",
    ),
    "concurrent uploads per worker": (
        "goosefs/worker/tasks/upload_queue.h",
        "GFSI_TURNS_MAX",
    ),
    "written files per worker": (
        "goosefs/worker/store/written.h",
        "GFSI_WRITTEN_FILES_MAX",
    ),
    "counted unsaved changes": (
        MASTER + "service/unsaved_service.c",
        "CHANGES_MAX",
    ),
    "tracked cached copies": (
        MASTER + "registry/registry_priv.h",
        "GFSI_CACHED_MAX",
    ),
    "cached extents per worker": ("goosefs/worker/worker.c", "EXTENTS_MAX"),
    "dataset name": (OBJECT, "GFS_OBJECT_NAME_MAX"),
    "mounts per Dataset": (OBJECT, "GFS_DATASET_MAX_MOUNTS"),
    "masters": (OBJECT, "GFS_MASTERS_MAX"),
    "workers": (OBJECT, "GFS_WORKERS_MAX"),
    "cache tiers": (OBJECT, "GFS_TIER_MAX_LEVELS"),
    "paths per tier": (OBJECT, "GFS_TIER_MAX_PATHS"),
    "FUSE mounts per node": (
        "mounter/include/gfs/mounter/keeper_proto.h",
        "GFS_KEEPER_MOUNTS_MAX",
    ),
    "manifest or kubeconfig, aliases expanded": (YAML, "GFS_YAML_MAX_BYTES"),
    "documents or objects per manifest": (YAML, "GFS_YAML_MAX_DOCS"),
    "YAML nodes, aliases expanded": (YAML, "GFS_YAML_MAX_NODES"),
    "YAML nesting": (YAML, "GFS_YAML_MAX_DEPTH"),
    "files in `KUBECONFIG`": (
        "lib/kube/kubeconfig_priv.h",
        "GFSI_KUBECONFIG_FILES_MAX",
    ),
    "properties file": (PROPS + "read.c", "FILE_MAX"),
    "properties per file": (PROPS + "priv.h", "GFSI_PROPS_MAX"),
    "property name": (PROPS + "priv.h", "GFSI_PROPS_KEY_MAX"),
    "property value": (PROPS + "priv.h", "GFSI_PROPS_VALUE_MAX"),
    "`${name}` per file": (PROPS + "expand.c", "REFERENCES_MAX"),
    "nested `${name}`": (PROPS + "expand.c", "DEPTH_MAX"),
    "expanded properties": (PROPS + "expand.c", "EXPANDED_MAX"),
    "secret file": ("goosefs/ufs/driver.h", "GFSI_SECRET_MAX"),
    "AWS configuration file": ("goosefs/ufs/aws/ini.h", "GFSI_AWS_INI_MAX"),
    "nested elements in an index page": (
        "goosefs/ufs/web/index.h",
        "GFSI_UFS_WEB_DEPTH_MAX",
    ),
}
UNITS = {"": 1, "MiB": 1 << 20, "GiB": 1 << 30}


def expected(what, limit):
    """The value in the code: a constant, or the default of the property that the row names."""
    if setting := re.search(r"`(goosefs\.[\w.]+)`", limit):
        row = rf"`{setting[1]}` \|[^|]*\| `(\d+)`"
        return int(re.search(row, tree.read("docs/reference/properties.md"))[1])
    file, name, *offset = CONSTANTS[what]
    return c_source.constant(Path(file), name) + sum(offset)


def main():
    pattern = r"^\| ([^|]+) \| ((\d[\d,]*) ?(MiB|GiB|)[^|]*) \|"
    rows = re.findall(pattern, tree.read(PAGE), re.MULTILINE)
    stated = {row[0] for row in rows}
    problems = [
        f"{PAGE} has no row '{what}'" for what in CONSTANTS if what not in stated
    ]
    for what, limit, number, unit in rows:
        try:
            value = expected(what, limit)
        except KeyError:
            problems.append(f"'{what}' has no constant in {__file__}")
            continue
        if value != int(number.replace(",", "")) * UNITS[unit]:
            problems.append(f"{PAGE} says '{what}: {limit}', the code {value}")
    tree.finish(problems, f"{len(rows)} limits")


main()
