// All nodes append records to one file and read it. No record is lost, repeated, torn or reordered.
#include <fcntl.h>

#include <algorithm>

#include "scenario.h"

namespace model
{
namespace
{

// It divides a page, between which appends may interleave.
constexpr int64_t RECORD_SIZE = 64;

class SharedLog : public Scenario
{
  public:
    using Scenario::Scenario;

    void step(const Step &step) override;
    void quiesce() override;
    void check_mount(int node) override;

  private:
    struct Record {
        Nanos begin = 0;
        Nanos closed = NEVER;
        bool is_synced = false;
        WriteId predecessor = ZEROS; // by the same descriptor
    };

    int populate(Caller &caller) override;
    void check_change(const BucketChange &change, const std::optional<Object> &previous) override;
    [[nodiscard]] std::string find_damage(const std::string &bytes, std::set<WriteId> &found) const;
    [[nodiscard]] WriteId find_missing(const std::set<WriteId> &found, Nanos time) const;
    void append(const Step &step);
    int read(Caller &caller, uint32_t rounds);

    const std::string path_ = root + "/log";
    std::map<WriteId, Record> records_;
    int appenders_ = 0;
    Nanos last_append_ = 0; // when an appender last closed the file
    bool is_lost_ = false;
};

int SharedLog::populate(Caller &caller)
{
    return caller.write_file(path_, O_CREAT, "", true);
}

// Returns what is wrong with the records, or an empty string.
std::string SharedLog::find_damage(const std::string &bytes, std::set<WriteId> &found) const
{
    const bool may_have_gaps = run.faults.may_lose_unsynced(0);
    std::string damage;
    Nanos latest_begin = 0;

    for (size_t offset = 0; offset < bytes.size(); offset += RECORD_SIZE) {
        const std::string piece = bytes.substr(offset, RECORD_SIZE);
        const auto record = records_.find(first_write(piece));
        const char *fault = nullptr;

        if (record == records_.end() || piece != pattern(record->first, 0, RECORD_SIZE)) {
            fault = may_have_gaps ? nullptr : piece[0] == '\0' ? "zeros" : "no record";
        } else if (!found.insert(record->first).second) {
            fault = "a record for the second time";
        } else if (!may_have_gaps && record->second.closed != NEVER &&
                   (record->second.closed < latest_begin ||
                    (record->second.predecessor != ZEROS &&
                     !found.contains(record->second.predecessor)))) {
            fault = "a record out of order";
        } else {
            latest_begin = std::max(latest_begin, record->second.begin);
        }
        if (fault != nullptr && damage.empty()) {
            damage = text(fault, " at offset ", offset, " of ", bytes.size());
        }
    }
    return damage;
}

WriteId SharedLog::find_missing(const std::set<WriteId> &found, Nanos time) const
{
    for (const auto &[id, record] : records_) {
        if (record.closed < time && !found.contains(id) &&
            (record.is_synced || !run.faults.may_lose_unsynced(record.begin, record.closed))) {
            return id;
        }
    }
    return ZEROS;
}

void SharedLog::append(const Step &step)
{
    const auto program = caller(step.node);
    const Nanos opened = now();
    const bool syncs = step.variant % 4 == 0;
    std::vector<WriteId> written;

    appenders_++;
    const int fd = program->open(path_, O_WRONLY | O_APPEND);
    int result = fd;
    for (uint32_t i = 0; i <= step.subject % 8 && result >= 0; i++) {
        const WriteId id = run.new_write();

        records_[id] = {now(), NEVER, syncs, written.empty() ? ZEROS : written.back()};
        written.push_back(id);
        result = program->write(fd, -1, pattern(id, 0, RECORD_SIZE), text("write ", id));
        run.world.sleep(step.operation == "append-slowly" ? step.target * 30 * MICROSECOND : 0);
    }
    result = result >= 0 && syncs ? program->fsync(fd) : result;
    if (result >= 0) {
        result = program->close(fd);
    } else if (fd >= 0) {
        program->discard(fd);
    }
    appenders_--;
    last_append_ = now();
    if (succeeded_unless_lost(*program, result, opened)) {
        for (const WriteId id : written) {
            records_[id].closed = now();
        }
    }
}

// Reads the file `rounds` times through one descriptor, as a follower would.
int SharedLog::read(Caller &caller, uint32_t rounds)
{
    const Nanos opened = now();
    const int fd = caller.open(path_, O_RDONLY);
    int result = fd;

    for (uint32_t round = 0; round < rounds && result >= 0; round++) {
        std::set<WriteId> found;
        std::string bytes;

        run.world.sleep(round * 20 * MILLISECOND);
        result = caller.read_all(fd, bytes);

        const bool has_raced = appenders_ > 0 || last_append_ >= opened;
        const std::string damage = result < 0 ? "" : find_damage(bytes, found);
        const WriteId missing = find_missing(found, opened);
        if (result == -ESTALE && has_raced) {
            report("open-file.fails-after-write-elsewhere", "a read of the log gave ESTALE");
            result = 0;
        } else if (!damage.empty() && has_raced) {
            report("log.racing-read-wrong-bytes", text("node ", caller.node, " reads ", damage));
        } else if (!damage.empty()) {
            fail("log.wrong-bytes", text("node ", caller.node, " reads ", damage));
        } else if (result == 0 && missing != ZEROS) {
            fail("log.record-lost",
                 text("node ", caller.node, " reads ", bytes.size(), " bytes without write ",
                      missing, ", which was closed at ", seconds(records_[missing].closed)));
        }
    }
    if (fd >= 0) {
        caller.discard(fd);
    }
    return std::min(result, 0);
}

void SharedLog::step(const Step &step)
{
    if (step.operation.starts_with("append")) {
        append(step);
        return;
    }

    const auto program = caller(step.node);
    const Nanos opened = now();
    succeeded_unless_lost(
        *program, read(*program, step.operation == "follow" ? 2 + step.variant % 10 : 1), opened);
}

void SharedLog::check_change(const BucketChange &change, const std::optional<Object> &previous)
{
    std::set<WriteId> found;

    if (change.key != path_ || run.faults.may_lose_unsynced(0)) {
        return;
    }
    if (!change.object) {
        fail_at_origin("origin.named-object-deleted",
                       path_ + " was deleted, and no program has removed it");
    } else if (const std::string damage = find_damage(*change.object->bytes, found);
               !damage.empty()) {
        fail("origin.wrong-bytes", text("the object ", path_, " has ", damage));
    } else if (previous && !change.object->bytes->starts_with(*previous->bytes)) {
        fail_at_origin("origin.goes-back",
                       text("the object ", path_, " lacks records that it had"));
    }
}

void SharedLog::quiesce()
{
    is_lost_ = remove_lost_files().contains(path_);
    if (is_lost_ && std::ranges::any_of(records_, [](const auto &record) {
            return record.second.is_synced && record.second.closed != NEVER;
        })) {
        report("durable.unsynced-edit-loses-file", path_ + " is lost, with its synced records");
    }
}

void SharedLog::check_mount(int node)
{
    if (!is_lost_) {
        insist(node, [this](Caller &program) { return read(program, 1); });
    }
}

} // namespace

ScenarioKind shared_log_scenario()
{
    return {"log",
            NODES,
            40,
            {{"append", 4, true}, {"append-slowly", 1}, {"read", 2, true}, {"follow", 1}},
            create_scenario<SharedLog>};
}

} // namespace model
