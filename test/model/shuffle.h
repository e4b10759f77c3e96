// Bursts of renames, swaps, links and chmods among a few saved files and directories that share a
// few names. Each burst meets the unfinished write-back of the one before, and forms chains and
// circles with it. Whenever write-back is said to have ended, the bucket has to equal the names.
#pragma once

#include "scenario.h"

namespace model
{

class Shuffle : public Scenario
{
  public:
    using Scenario::Scenario;

    void step(const Step &step) override;
    void quiesce() override;
    void check_mount(int node) override;
    void observe_aside(const BucketChange &change, const std::optional<Object> &previous) override;

  private:
    struct File {
        uint32_t mode = 0;
        WriteId write = ZEROS; // all its bytes are of this one
        int64_t size = 0;
        Nanos changed = 0; // NEVER while a call changes it
    };
    using Names = std::map<std::string, std::shared_ptr<File>>;

    static bool is_within(const std::string &path, const std::string &top);
    static std::string parent_of(const std::string &path);

    int populate(Caller &caller) override;
    void check_change(const BucketChange &change, const std::optional<Object> &previous) override;

    [[nodiscard]] bool is_directory(const std::string &path) const;
    [[nodiscard]] std::string choose_name(uint32_t number, bool must_be_file) const;
    [[nodiscard]] std::string choose_place(uint32_t number, const std::string &outside,
                                           bool must_be_free) const;
    int change(const std::vector<std::string> &paths, const std::function<int()> &call);
    Names take_out(const std::string &top, const std::string &new_top);

    int create(Caller &caller, const std::string &path, int64_t size);
    int make_directory(Caller &caller, const std::string &path);
    int remove(Caller &caller, const std::string &path);
    int rename(Caller &caller, const std::string &from, const std::string &to, unsigned flags);
    void await_write_back();
    int rotate(Caller &caller, const std::string &from, const std::string &to, const Step &step);
    int link(Caller &caller, const std::string &from, const std::string &to);
    int edit(Caller &caller, const std::string &path, const Step &step);
    int change_names(Caller &caller, const Step &step);

    [[nodiscard]] std::pair<std::string, std::string> difference(const Names &promised,
                                                                 Nanos since) const;
    bool persist(Nanos limit);

    Names names_;
    std::set<WriteId> writes_;
    std::map<std::string, Nanos>
        renamed_at_; // when a path last got or lost a file; NEVER during the call
    std::map<std::string, Nanos> stored_at_; // by key; only what has arrived in time
    std::string newest_;                     // the last name that was made
    std::string vacated_;                    // the last name that was left
    std::shared_ptr<File> linked_;           // the last file that got a further name
    Nanos first_link_ = NEVER;
    int changes_ = 0; // of the bucket
    bool is_persisting_ = false;
    bool is_in_doubt_ = false; // a fault has left a call's effect open, so the steps have ended
};

} // namespace model
