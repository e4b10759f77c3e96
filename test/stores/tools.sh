# The names, below $TOOLS, of what test/stores/setup installs. Sourced, not run.
# shellcheck shell=bash disable=SC2034

MINIO_VERSION=2025.01.20.14.49.07
SEAWEEDFS_VERSION=4.18
RCLONE_VERSION=1.73.3
MOTO_VERSION=5.2.7
HTTPFS_VERSION=3.5.0

MINIO=minio-$MINIO_VERSION
SEAWEEDFS=seaweedfs-$SEAWEEDFS_VERSION
RCLONE=rclone-$RCLONE_VERSION
MOTO=moto-$MOTO_VERSION # also has boto3, the client that verifies results
HTTPFS=httpfs-$HTTPFS_VERSION
CEPH=ceph-debian

# with_ceph PROGRAM ARGUMENT...: runs one of the unpacked programs of Ceph.
with_ceph() {
    local root=$TOOLS/$CEPH arch
    arch=$(uname -m)-linux-gnu
    LD_LIBRARY_PATH=$root/lib/$arch:$root/usr/lib/$arch:$root/usr/lib/$arch/ceph:$root/usr/lib \
        PYTHONPATH=$root/usr/lib/python3/dist-packages "$root/usr/bin/$1" "${@:2}"
}
