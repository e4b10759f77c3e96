// A file system that all machines share, as one of NFS: it is durable at once, no fault of a machine
// touches it, and its calls are requests that take time and can fail. It is the origin of the
// product's driver for file://.
#pragma once

#include "kernel.h"

namespace sim
{

namespace disk
{
class Inode;
}

constexpr const char *VOLUME_PARENT = "/srv";
constexpr const char *VOLUME_PATH = "/srv/volume";

void mount_volume(Disk &disk);

// A file is a key, and a directory is a key with a trailing slash.
model::Bucket &volume_bucket();

// A fault of the store holds from its begin to its end. Faults may overlap.
void begin_volume_fault(const model::Fault &fault);
void end_volume_fault(const model::Fault &fault);

} // namespace sim

namespace sim::volume
{

enum class Call : uint8_t {
    Lookup,
    List,
    Read,
    Create, // of a regular file
    Write,
    Sync,
    SetAttributes,
    MakeName, // a directory or a symbolic link
    Link,
    Rename,
    Remove,
};

struct Request {
    Call call;
    const disk::Inode *inode; // the file, or the directory in which the call finds its name
    std::string_view name = {};
    const disk::Inode *destination = nullptr; // the directory of a link's or a rename's new name
    bool must_not_replace = false;
};

disk::Inode &root();
bool has(const disk::Inode *inode);

// volume_requests.cc. Returns the result of the effect, or the error of a fault.
ssize_t serve(const Request &request, const std::function<ssize_t()> &effect);
void protect(disk::Inode &directory);

// volume.cc. Tells the observers what has changed, before the caller runs again.
void publish_changes();

// Makes a system call, which is a request only if it concerns the volume.
template <typename Effect> auto call(const Request &request, Effect effect)
{
    return has(request.inode) ? static_cast<decltype(effect())>(serve(request, effect)) : effect();
}

} // namespace sim::volume
