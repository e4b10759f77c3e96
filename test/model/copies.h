// Files that stay dirty, while the steps strike the workers that hold them. The faults go beyond what
// the contract covers, so the checks look at the disks: whatever a fault has left must be kept,
// copied again, reported truly and saved in the end.
#pragma once

#include "inspector.h"
#include "scenario.h"

namespace model
{

class Copies : public Scenario
{
  public:
    using Scenario::Scenario;

    void step(const Step &step) override;
    void quiesce() override;
    void check_mount(int node) override;

  private:
    static constexpr size_t MOST_FILES = 20;
    // Until clients and masters have found a worker that has returned.
    static constexpr Nanos REJOINED = 25 * SECOND;
    static constexpr Nanos REPAIRED = 4 * MINUTE;
    // The masters wait 15 minutes for the holder of an open file.
    static constexpr Nanos LONGEST_ABSENCE = 4 * MINUTE;

    struct File {
        std::string path;
        WriteId write = ZEROS;
        std::string bytes;              // that calls have acknowledged
        std::shared_ptr<Caller> writer; // while it is open
        int fd = -1;
        Nanos closed = NEVER;  // without an error
        unsigned holders = 0;  // at the last look
        unsigned unharmed = 0; // holders whose copy no fault has touched since the last write
        bool was_damaged = false;
        bool has_met_new_leader = false;
        bool has_had_spare_copy = false;
        bool was_closed_without_copy = false; // its worker was away, and is no holder now
        bool is_followed = true;              // false after a failed call, or when no copy is left
    };

    void check_change(const BucketChange &change, const std::optional<Object> &previous) override;
    [[nodiscard]] bool is_saved(const File &file) const;
    File *choose(const Step &step, bool is_open);
    void report_loss(const File &file, const std::string &name, const std::string &message);
    void look();
    void look_after_harm(unsigned nodes);
    void watch();

    void create(const Step &step);
    void append(File &file, const Step &step);
    File *grow_open_file(const Step &step);
    void sync(File &file);
    void close(File &file);
    void strike(const Step &step, FaultKind kind);
    void begin(Fault fault, const Step &step);
    void probe(const Step &step);
    void heal();
    void damage(const Step &step);
    void check_status(File &file);

    Inspector &inspector_ = *run.platform.inspector;
    std::deque<File> files_;
    Nanos last_fault_ends_ = 0;
    bool is_watching_ = false;
    bool is_harmed_ = false; // by a fault whose effect has not been looked at
};

} // namespace model
