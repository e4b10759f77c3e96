// All nodes replace one name by rename while others read it. On the mounts and in the bucket, the
// name is never missing, always whole, and never older than the last acknowledged rename.
#include <fcntl.h>

#include <algorithm>

#include "register.h"
#include "scenario.h"

namespace model
{
namespace
{

class Replacement : public Scenario
{
  public:
    using Scenario::Scenario;

    void step(const Step &step) override;
    void quiesce() override;
    void check_mount(int node) override;

  private:
    int populate(Caller &caller) override;
    void check_change(const BucketChange &change, const std::optional<Object> &previous) override;
    [[nodiscard]] bool may_be_damaged() const;
    void replace(const Step &step);
    int read(Caller &caller);

    const std::string path_ = root + "/current";
    Register history_;
    Nanos first_unsynced_ = NEVER;
    bool is_lost_ = false;
};

int Replacement::populate(Caller &caller)
{
    const WriteId first = run.new_write();

    history_.writes[first] = {0, 0, 100, true};
    return caller.write_file(path_, O_CREAT, pattern(first, 0, 100), true);
}

bool Replacement::may_be_damaged() const
{
    return first_unsynced_ != NEVER && run.faults.may_lose_unsynced(first_unsynced_);
}

void Replacement::replace(const Step &step)
{
    const auto program = caller(step.node);
    const WriteId id = run.new_write();
    const std::string temporary = text(root, "/new-", id);
    const int64_t size = 16 + step.size;
    const bool syncs = step.operation == "replace";
    const Nanos begin = now();

    first_unsynced_ = syncs ? first_unsynced_ : std::min(first_unsynced_, begin);
    int result = program->write_file(temporary, O_CREAT | O_EXCL, pattern(id, 0, size), syncs);
    if (result == 0) {
        Register::Write &write = history_.writes[id] = {now(), NEVER, size, false};

        result = program->rename(temporary, path_);
        write.end = result == 0 ? now() : NEVER;
        if (result == 0 && syncs && step.variant % 2 == 0) {
            result = program->sync_directory(root);
            write.is_synced = result == 0 && !run.faults.may_lose_unsynced(write.begin);
        }
    }
    if (result != -ENOENT || !run.faults.may_lose_unsynced(begin)) {
        succeeded(*program, result, begin);
    }
}

int Replacement::read(Caller &caller)
{
    const Nanos begin = now();
    std::string bytes;
    const int result = caller.read_file(path_, bytes);
    const bool has_raced = std::ranges::any_of(
        history_.writes, [=](const auto &write) { return write.second.end >= begin; });

    if (has_raced &&
        (result == -ESTALE || (result == -EIO && caller.failed_call.starts_with("read")))) {
        report(caller.failed_call.starts_with("open") ? "name.open-fails-during-replacement"
                                                      : "open-file.fails-after-removal-elsewhere",
               text(caller.failed_call, " gave ", result_name(result)));
        return 0;
    }
    if (result < 0) {
        return result;
    }

    const WriteId write = history_.whole_write(bytes);
    if (write == ZEROS && !may_be_damaged()) {
        fail("replace.wrong-bytes", text("node ", caller.node, " reads ", bytes.size(),
                                         " bytes of ", path_, ", which are no whole version"));
    } else if (const WriteId later =
                   write == ZEROS ? ZEROS : history_.successor(write, begin, run.faults);
               later != ZEROS) {
        fail_at_origin("replace.old-version", text("node ", caller.node, " reads write ", write,
                                                   ", which write ", later, " had replaced"));
    }
    return 0;
}

void Replacement::step(const Step &step)
{
    if (step.operation != "read") {
        replace(step);
        return;
    }

    const auto program = caller(step.node);
    for (uint32_t i = 0; i <= step.variant % 4; i++) {
        const Nanos begin = now();
        const int result = read(*program);

        if ((is_failure(result) && may_be_damaged()) || !succeeded(*program, result, begin)) {
            return;
        }
    }
}

void Replacement::check_change(const BucketChange &change, const std::optional<Object> &previous)
{
    if (change.key != path_ || may_be_damaged()) {
        return;
    }
    if (!change.object) {
        const bool was_open = std::ranges::any_of(run.bucket, [&](const auto &object) {
            return object.first.starts_with(root + "/.goosefs.open-") &&
                   *object.second.bytes == *previous->bytes;
        });

        report_gap(was_open ? "origin.open-file-replaced-with-gap"
                            : "origin.file-replaces-with-gap",
                   path_ + " was deleted before the file that replaces it has arrived");
        return;
    }

    const WriteId write = history_.whole_write(*change.object->bytes);
    const WriteId former = previous ? history_.whole_write(*previous->bytes) : ZEROS;
    if (write == ZEROS) {
        fail("origin.wrong-bytes", text("the object ", path_, " is no whole version"));
    } else if (former != ZEROS && history_.writes[write].end < history_.writes[former].begin) {
        fail_at_origin("origin.goes-back", text("the object ", path_, " goes from write ", former,
                                                " back to write ", write));
    }
}

void Replacement::quiesce()
{
    is_lost_ = remove_lost_files().contains(path_);
    if (is_lost_ && !may_be_damaged()) {
        fail("durable.synced-file-lost",
             path_ + " is lost, although each version was synced before its rename");
    }
}

void Replacement::check_mount(int node)
{
    if (!is_lost_) {
        insist(node, [this](Caller &program) { return read(program); });
    }
}

} // namespace

ScenarioKind replacement_scenario()
{
    return {"replace",
            NODES,
            50,
            {{"replace", 2, true}, {"replace-unsynced", 2}, {"read", 4, true}},
            create_scenario<Replacement>};
}

} // namespace model
