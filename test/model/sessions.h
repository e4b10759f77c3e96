// Each step is the whole life of some descriptors of one file, from open to close, often with other
// tasks beside them. Faults aim at the step's peak. A file whose call has failed is given up, so the
// reference of the others is exact.
#pragma once

#include <list>

#include "scenario.h"

namespace model
{

class Sessions : public Scenario
{
  public:
    using Scenario::Scenario;

    void step(const Step &step) override;
    void quiesce() override;
    void check_mount(int node) override;

    struct Action;
    static const std::vector<Action> &actions();

  private:
    struct File {
        std::string path;
        std::string bytes = {};
        Nanos unsynced_since = NEVER;
        bool is_given_up = false;
        bool is_final = false; // no later step uses it, so nothing can excuse its loss
    };

    // After a call has failed, the functions that take the handle make no further ones.
    struct Handle {
        File &file;
        std::shared_ptr<Caller> program;
        Nanos opened;
        int fd = -1;
        int result = 0;
    };

    // sessions.cc: the calls, the reference and the checks.
    void check_change(const BucketChange &change, const std::optional<Object> &previous) override;
    [[nodiscard]] bool is_trusted(const File &file) const;
    File &new_file(const Step &step);
    File &choose_file(const Step &step);
    Handle open(File &file, int node, int flags);
    void write(Handle &handle, int64_t offset, int64_t length);
    void append(Handle &handle, const Step &step);
    void sync(Handle &handle);
    static void lock(Handle &handle, int type, bool is_whole, bool waits);
    void close(Handle &handle);
    void close_written(Handle &handle);
    void check_written_through(const File &file);
    int check_bytes(Caller &program, const File &file);
    [[nodiscard]] Nanos bound() const;
    void check_duration(const std::string &call, Nanos begin);
    void reach_peak(const Step &step, Nanos then_wait);

    // sessions_steps.cc
    void close_busy(const Step &step);
    void close_idle(const Step &step);
    void hand_over(const Step &step);
    void sync_elsewhere(const Step &step);
    void stay_busy(const Step &step);
    void edit_together(const Step &step);
    void remove_open(const Step &step);
    void check_links(Handle &handle, uint32_t links);
    void unlock_busy(const Step &step);
    void lock_and_leave(const Step &step);
    void await_free_lock(File &file, int node, bool is_whole);

    std::list<File> files_;
};

struct Sessions::Action {
    Operation operation;
    void (Sessions::*perform)(const Step &);
};

} // namespace model
