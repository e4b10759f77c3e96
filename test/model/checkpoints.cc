// A job writes and syncs shards, then _SUCCESS, then `latest`, and removes the checkpoint before.
// A tool that reads the bucket directly has to find a usable checkpoint at every moment.
#include <fcntl.h>

#include <algorithm>
#include <utility>

#include "scenario.h"

namespace model
{
namespace
{

class Checkpoints : public Scenario
{
  public:
    using Scenario::Scenario;

    void step(const Step &step) override;
    void quiesce() override;
    void check_mount(int node) override;

  private:
    struct Checkpoint {
        std::string directory;
        std::map<std::string, Content> shards; // by name
        bool is_being_removed = false;
        bool is_in_bucket = false; // wholly, with its marker
    };

    void check_change(const BucketChange &change, const std::optional<Object> &previous) override;
    [[nodiscard]] bool are_shards_in_bucket(const Checkpoint &checkpoint) const;
    int write_shards(Caller &caller, Checkpoint &checkpoint, const std::string &directory,
                     const Step &step);
    int save(Caller &caller, const Step &step);
    int restore(Caller &caller);

    std::set<std::string> deleted_keys_;
    const std::string latest_ = root + "/latest";
    std::map<int, Checkpoint> checkpoints_; // by the step that has written them
    int newest_ = 0;                        // whose calls have all succeeded
};

int Checkpoints::write_shards(Caller &caller, Checkpoint &checkpoint, const std::string &directory,
                              const Step &step)
{
    int result = caller.mkdir(directory);

    for (uint32_t i = 0; i <= step.subject % 3 && result == 0; i++) {
        const std::string name = text("shard-", i);
        const WriteId write = run.new_write();
        const int64_t size = 16 + (i == 0 ? step.size : step.size / 7);

        checkpoint.shards[name].write(0, size, write);
        result = caller.write_file(text(directory, "/", name), O_CREAT | O_EXCL,
                                   pattern(write, 0, size), true);
    }
    return result;
}

int Checkpoints::save(Caller &caller, const Step &step)
{
    Checkpoint &checkpoint = checkpoints_[step.id];
    const Nanos begin = now();

    checkpoint.directory = text(root, "/step-", step.id);

    // Spark's committer writes below a temporary name, and renames.
    const std::string directory =
        checkpoint.directory + (step.operation == "save-by-rename" ? ".tmp" : "");
    int result = write_shards(caller, checkpoint, directory, step);
    if (result == 0 && directory != checkpoint.directory) {
        result = caller.rename(directory, checkpoint.directory);
    }
    result = result < 0 ? result
                        : caller.write_file(checkpoint.directory + "/_SUCCESS", O_CREAT, "", true);
    result = result < 0 ? result
                        : caller.write_file(text(latest_, step.id), O_CREAT, text(step.id), true);
    result = result < 0 ? result : caller.rename(text(latest_, step.id), latest_);
    result = result < 0 ? result : caller.sync_directory(root);
    if (result < 0 || run.faults.may_lose_unsynced(begin)) {
        return result;
    }

    newest_ = step.id;
    for (auto &[number, old] : checkpoints_) {
        if (number < newest_ && result == 0 && !std::exchange(old.is_being_removed, true)) {
            result = caller.remove_tree(old.directory);
        }
    }
    return result;
}

int Checkpoints::restore(Caller &caller)
{
    std::string bytes;
    int result = newest_ == 0 ? 0 : caller.read_file(latest_, bytes);

    if (newest_ == 0 || result < 0) {
        return result;
    }

    const auto checkpoint = checkpoints_.find(atoi(bytes.c_str()));
    if (checkpoint == checkpoints_.end() || checkpoint->first < newest_) {
        fail_at_origin("checkpoint.latest-old", text(latest_, " on node ", caller.node, " names ",
                                                     bytes, " instead of ", newest_));
        return 0;
    }
    for (const auto &[name, content] : checkpoint->second.shards) {
        const std::string path = text(checkpoint->second.directory, "/", name);

        result = caller.read_file(path, bytes);
        if (result < 0) {
            return result;
        }
        if (!content.allows(bytes)) {
            fail("checkpoint.wrong-bytes",
                 text(path, " on node ", caller.node, " has ", content.difference(bytes)));
        }
    }
    return 0;
}

void Checkpoints::step(const Step &step)
{
    const auto program = caller(step.node);
    const Nanos begin = now();
    const bool restores = step.operation == "restore";
    const int result = restores ? restore(*program) : save(*program, step);

    if (restores || !run.faults.may_lose_unsynced(begin)) {
        succeeded(*program, result, begin);
    }
}

bool Checkpoints::are_shards_in_bucket(const Checkpoint &checkpoint) const
{
    return std::ranges::all_of(checkpoint.shards, [&](const auto &shard) {
        const auto object = run.bucket.find(text(checkpoint.directory, "/", shard.first));

        return object != run.bucket.end() && shard.second.allows(*object->second.bytes);
    });
}

void Checkpoints::check_change(const BucketChange &change, const std::optional<Object> &)
{
    const std::string named = change.object && change.key == latest_ ? *change.object->bytes : "";
    std::string broken;

    // The job never uses a name again, except for `latest`.
    if (!change.object) {
        deleted_keys_.insert(change.key);
    } else if (change.key != latest_ && deleted_keys_.contains(change.key) &&
               run.faults.may_have_lost_answers()) {
        fail_at_origin("origin.removed-name-returns", change.key + " is back after its deletion");
    }

    for (auto &[number, checkpoint] : checkpoints_) {
        const std::string marker = checkpoint.directory + "/_SUCCESS";

        if (change.key.starts_with(checkpoint.directory + "/")) {
            const bool has_shards = are_shards_in_bucket(checkpoint);
            const bool is_whole = has_shards && run.bucket.contains(marker);

            if (std::exchange(checkpoint.is_in_bucket, is_whole) && !is_whole) {
                broken = checkpoint.directory;
            }
            if (broken == checkpoint.directory && !checkpoint.is_being_removed) {
                fail_at_origin("origin.named-object-deleted",
                               change.key + " has left a checkpoint that no program has removed");
            }
            // A job that removes a checkpoint leaves a marker without shards on any file system.
            if (change.object && change.key == marker && !has_shards &&
                !checkpoint.is_being_removed) {
                fail_at_origin("origin.marker-overtakes-data",
                               marker + " has arrived before the shards");
            }
        }
        if (named == text(number) && !are_shards_in_bucket(checkpoint)) {
            fail_at_origin(
                "origin.pointer-overtakes-data",
                text(latest_, " names ", checkpoint.directory, ", whose shards have not arrived"));
        }
    }
    if (!broken.empty() && std::ranges::none_of(checkpoints_, [](const auto &other) {
            return other.second.is_in_bucket;
        })) {
        fail_at_origin("origin.delete-overtakes-successor",
                       broken + " was the bucket's only whole checkpoint");
    }
}

// A file that was in the middle of being written may be lost. check_mount() reads the others.
void Checkpoints::quiesce()
{
    remove_lost_files();
}

void Checkpoints::check_mount(int node)
{
    insist(node, [this](Caller &program) { return restore(program); });
}

} // namespace

ScenarioKind checkpoints_scenario()
{
    return {"checkpoints",
            1,
            30,
            {{"save", 2, true}, {"save-by-rename", 2}, {"restore", 2, true}},
            create_scenario<Checkpoints>};
}

} // namespace model
