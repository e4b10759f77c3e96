// Programs on one node that read one file without a pause, so that their calls overlap.
#pragma once

#include "scenario.h"

namespace model
{

class ReaderCrowd
{
  public:
    // `prefix` is the start of the file, which no step changes while the crowd exists. The readers
    // give up after `duration`, or after `most_reads` in all. Returns when they have the file open.
    ReaderCrowd(Scenario &scenario, int node, std::string path, std::string prefix, int readers,
                Nanos duration, int64_t most_reads);
    ReaderCrowd(const ReaderCrowd &) = delete;
    ReaderCrowd &operator=(const ReaderCrowd &) = delete;
    ~ReaderCrowd(); // waits for the calls in flight

    bool is_written_elsewhere = false;

  private:
    [[nodiscard]] bool goes_on() const;
    void read();

    Scenario &scenario_;
    const int node_;
    const std::string path_;
    const std::string prefix_;
    const Nanos begin_;
    Nanos end_;
    int64_t reads_left_;
    int opening_;
    int running_;
};

} // namespace model
