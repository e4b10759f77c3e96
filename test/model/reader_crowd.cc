#include "reader_crowd.h"

#include <fcntl.h>

#include <algorithm>

namespace model
{
namespace
{

// Reading is the most expensive thing to simulate, and no bound holds during a fault.
constexpr Nanos DURATION_IN_FAULT = 60 * MILLISECOND;
constexpr size_t LONGEST_READ = 64 << 10;

} // namespace

ReaderCrowd::ReaderCrowd(Scenario &scenario, int node, std::string path, std::string prefix,
                         int readers, Nanos duration, int64_t most_reads)
    : scenario_(scenario), node_(node), path_(std::move(path)),
      prefix_(std::move(prefix), 0, LONGEST_READ), begin_(scenario.now()), end_(begin_ + duration),
      reads_left_(most_reads), opening_(readers), running_(readers)
{
    for (int i = 0; i < readers; i++) {
        scenario.run.world.spawn([this] {
            read();
            running_--;
        });
    }
    for (Nanos pause = MILLISECOND; opening_ > 0; pause = std::min(2 * pause, SECOND)) {
        scenario.run.world.sleep(pause);
    }
}

ReaderCrowd::~ReaderCrowd()
{
    end_ = 0;
    for (Nanos pause = MILLISECOND; running_ > 0; pause = std::min(2 * pause, SECOND)) {
        scenario_.run.world.sleep(pause);
    }
}

bool ReaderCrowd::goes_on() const
{
    const FaultLog &faults = scenario_.run.faults;
    const bool is_disturbed = faults.cluster_disturbed(begin_) || faults.store_disturbed(begin_);

    return scenario_.is_checked() && scenario_.now() < end_ &&
           (!is_disturbed || scenario_.now() < begin_ + DURATION_IN_FAULT);
}

void ReaderCrowd::read()
{
    const auto program = scenario_.caller(node_);
    const int fd = program->open(path_, O_RDONLY);
    int result = fd;
    std::string bytes;

    opening_--;
    while (result >= 0 && !prefix_.empty() && goes_on() && reads_left_-- > 0) {
        result = program->read(fd, 0, std::ssize(prefix_), bytes);
        if (result == 0 && bytes != prefix_ && !scenario_.run.faults.may_lose_unsynced(0) &&
            !scenario_.run.faults.outage(begin_)) {
            scenario_.fail("open-file.wrong-bytes", text("node ", node_, " reads ", bytes.size(),
                                                         " other bytes at the start of ", path_,
                                                         ", which no step has changed"));
        }
    }
    if (fd >= 0) {
        program->discard(fd);
    }
    if (result == -ESTALE && is_written_elsewhere) {
        scenario_.report("open-file.fails-after-write-elsewhere", "a read gave ESTALE");
    } else if (result != -ENOENT || !scenario_.run.faults.may_lose_unsynced(0)) {
        scenario_.succeeded_unless_lost(*program, result, begin_);
    }
}

} // namespace model
