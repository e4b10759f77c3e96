#include "disk.h"

#include <fcntl.h>
#include <sys/ioctl.h>
#include <sys/mount.h>

#include "process.h"

namespace real
{
namespace
{

// From <linux/ext4.h>, which the headers of Linux have only since 6.4.
constexpr unsigned long SHUTDOWN = _IOR('X', 125, uint32_t);
constexpr uint32_t NO_LOG_FLUSH = 2;

} // namespace

Disk::Disk(const Sandbox &sandbox, int machine, int64_t bytes)
    : sandbox_(sandbox), place_{.mounts = sandbox.mounts_of(machine)},
      image_(ROOT + "/disk-" + std::to_string(machine)), bytes_(bytes)
{
}

void Disk::mount()
{
    // The image is sparse and in memory. The options keep ext4 from filling it with zeros.
    if (std::exchange(is_blank_, false)) {
        run_script(sandbox_, place_,
                   "rm -f " + image_ + "\ntruncate -s " + std::to_string(bytes_) + " " + image_ +
                       "\nmkfs.ext4 -q -b 4096 -E lazy_itable_init,lazy_journal_init " + image_);
    }
    // mount(8) has the loop device freed with its last user.
    run_script(sandbox_, place_, "mount -n -t ext4 -o loop,noinit_itable " + image_ + " " + DISK);
    run_at(place_,
           [&] { root_ = Descriptor(must(open(DISK.c_str(), O_RDONLY | O_CLOEXEC), DISK)); });
}

void Disk::lose_power()
{
    must(ioctl(root_.get(), SHUTDOWN, &NO_LOG_FLUSH), "shutting down " + image_);
}

void Disk::unmount()
{
    root_ = {};
    run_at(place_, [&] {
        wait_for("the last user of " + image_, [] { return umount(DISK.c_str()) == 0; });
    });
}

} // namespace real
