// Several nodes create, rename, remove and read the same few names at once. Some order of the
// calls, in keeping with their times, has to explain their results and the names that are left.
#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>
#include <array>

#include "scenario.h"

namespace model
{
namespace
{

constexpr uint32_t NAMES = 3;
constexpr const char *DIRECTORY = "directory";
constexpr const char *PLAIN_FILE = "file";

// What each name is: nothing, DIRECTORY, PLAIN_FILE, or the unique target of a symbolic link.
using State = std::array<std::string, NAMES>;

enum class Kind : uint8_t { Symlink, Create, Mkdir, Unlink, Rmdir, Rename, Readlink, Count };

struct Call {
    Kind kind = Kind::Readlink;
    uint32_t name = 0;
    uint32_t other = 0;
    std::string value; // what it creates, or has read
    int result = 0;
    Nanos begin = 0;
    Nanos end = 0;
};

// Returns whether the call has its result in this state, and then applies it. Which error refuses
// a call depends on whether the kernel or the masters were first to see the cause.
bool apply(const Call &call, State &state)
{
    std::string &name = state[call.name];
    const bool is_link = !name.empty() && name != DIRECTORY && name != PLAIN_FILE;
    bool succeeds = name.empty();

    switch (call.kind) {
    case Kind::Unlink: succeeds = !name.empty() && name != DIRECTORY; break;
    case Kind::Rmdir: succeeds = name == DIRECTORY; break;
    case Kind::Rename: succeeds = !name.empty() && state[call.other].empty(); break;
    case Kind::Readlink: return call.result < 0 ? !is_link : name == call.value;
    default: break;
    }
    if (succeeds && call.kind == Kind::Rename) {
        std::swap(name, state[call.other]);
    } else if (succeeds) {
        name = call.value;
    }
    return succeeds == (call.result >= 0);
}

bool can_explain(const std::vector<Call> &calls, const State &from, const State &to)
{
    for (size_t i = 0; i < calls.size(); i++) {
        State state = from;
        std::vector<Call> rest = calls;

        rest.erase(rest.begin() + static_cast<std::ptrdiff_t>(i));
        if (std::ranges::none_of(rest,
                                 [&](const Call &other) { return other.end < calls[i].begin; }) &&
            apply(calls[i], state) && can_explain(rest, state, to)) {
            return true;
        }
    }
    return calls.empty() && from == to;
}

class NameRace : public Scenario
{
  public:
    using Scenario::Scenario;

    void step(const Step &step) override;
    void quiesce() override;
    void check_mount(int node) override;

  private:
    void check_change(const BucketChange &change, const std::optional<Object> &previous) override;
    void fail_unexplained(const std::string &name, const std::string &message);
    [[nodiscard]] std::string path_of(uint32_t name) const;
    [[nodiscard]] bool is_state_known() const;
    Call choose_call(uint64_t number, bool only_links);
    void make(Call &call, int node);
    int look(Caller &caller, State &state);

    std::string directory_; // empty after a call whose effect is unknown
    Nanos created_ = 0;
    State state_;
    std::set<std::pair<std::string, std::string>> deleted_; // keys and their bytes
    bool has_object_returned_ = false;
};

// Any of the names may come and go, so only the ending compares the bucket with the mounts.
void NameRace::check_change(const BucketChange &change, const std::optional<Object> &previous)
{
    if (!change.object && previous) {
        deleted_.emplace(change.key, *previous->bytes);
    } else if (change.object && deleted_.contains({change.key, *change.object->bytes})) {
        has_object_returned_ = true;
    }
}

void NameRace::fail_unexplained(const std::string &name, const std::string &message)
{
    if (has_object_returned_ && run.faults.may_have_lost_answers()) {
        fail_at_origin("origin.removed-name-returns", message);
    }
    fail(name, message);
}

std::string NameRace::path_of(uint32_t name) const
{
    return text(directory_, "/n", name);
}

bool NameRace::is_state_known() const
{
    return !directory_.empty() && !run.faults.may_lose_unsynced(created_);
}

Call NameRace::choose_call(uint64_t number, bool only_links)
{
    constexpr Kind OF_LINKS[] = {Kind::Symlink, Kind::Symlink, Kind::Unlink, Kind::Rename,
                                 Kind::Readlink};
    Call call;

    call.kind = only_links ? OF_LINKS[number % std::size(OF_LINKS)]
                           : static_cast<Kind>(number % static_cast<uint64_t>(Kind::Count));
    call.name = number / 35 % 5 % NAMES;
    call.other = (call.name + 1 + number / 175 % (NAMES - 1)) % NAMES;
    call.value = call.kind == Kind::Symlink  ? text("target-", run.new_write())
                 : call.kind == Kind::Create ? PLAIN_FILE
                 : call.kind == Kind::Mkdir  ? DIRECTORY
                                             : "";
    return call;
}

void NameRace::make(Call &call, int node)
{
    const auto program = caller(node);
    const std::string path = path_of(call.name);

    call.begin = now();
    switch (call.kind) {
    case Kind::Symlink: call.result = program->symlink(call.value, path); break;
    case Kind::Create: call.result = program->open(path, O_WRONLY | O_CREAT | O_EXCL); break;
    case Kind::Mkdir: call.result = program->mkdir(path); break;
    case Kind::Unlink: call.result = program->unlink(path); break;
    case Kind::Rmdir: call.result = program->rmdir(path); break;
    case Kind::Rename:
        call.result = program->rename(path, path_of(call.other), RENAME_NOREPLACE);
        break;
    default: call.result = program->readlink(path, call.value); break;
    }
    call.end = now();

    if (call.kind == Kind::Create && call.result >= 0) {
        program->discard(call.result);
    } else if (call.result == -ESTALE) {
        report("name.race-gives-estale", program->failed_call + " gave ESTALE");
    } else if (is_failure(call.result)) {
        succeeded(*program, call.result);
    }
}

int NameRace::look(Caller &caller, State &state)
{
    Image image;
    const int result = take_image(caller, directory_, false, image);

    for (uint32_t name = 0; name < NAMES; name++) {
        const Found &found = image[path_of(name)];

        state[name] = S_ISDIR(found.attributes.mode)   ? DIRECTORY
                      : S_ISREG(found.attributes.mode) ? PLAIN_FILE
                                                       : found.bytes;
    }
    return result;
}

void NameRace::step(const Step &step)
{
    if (!is_state_known()) {
        const auto program = caller(step.node);

        directory_ = text(root, "/round", step.id);
        created_ = now();
        state_ = {};
        if (!succeeded(*program, program->mkdir(directory_))) {
            directory_.clear();
            return;
        }
    }

    uint64_t bits =
        (uint64_t{step.target} << 32 | step.variant << 10 | step.subject) * 0x9e3779b97f4a7c15;
    std::vector<Call> calls(2 + step.variant % 4);
    std::vector<std::function<void()>> tasks;
    for (Call &call : calls) {
        const int node = (step.node + static_cast<int>(tasks.size())) % NODES;

        bits = (bits ^ bits >> 29) * 0xbf58476d1ce4e5b9;
        call = choose_call(bits >> 32, step.operation == "race-links");
        tasks.emplace_back([this, &call, node] { make(call, node); });
    }
    run.run_together(tasks);

    const auto program = caller(step.node);
    State after;
    const bool has_failure =
        std::ranges::any_of(calls, [](const Call &call) { return is_failure(call.result); });
    const int result = has_failure ? DIED : look(*program, after);
    if (!is_state_known() || !succeeded(*program, result)) {
        directory_.clear();
    } else if (!can_explain(calls, state_, after)) {
        fail_unexplained("name.race-has-no-order",
                         text("no order of the last ", calls.size(), " calls leads from [",
                              state_[0], ", ", state_[1], ", ", state_[2], "] to [", after[0], ", ",
                              after[1], ", ", after[2], "]"));
    }
    state_ = after;
}

void NameRace::quiesce()
{
    remove_lost_files();
}

void NameRace::check_mount(int node)
{
    State state;

    if (is_state_known() && insist(node, [&](Caller &program) { return look(program, state); }) &&
        state != state_) {
        fail_unexplained("name.changes-by-itself",
                         text("node ", node, " has other names in ", directory_,
                              " than the last race has left"));
    }
}

} // namespace

ScenarioKind name_race_scenario()
{
    return {"names", 1, 100, {{"race-links", 1, true}, {"race-all", 2}}, create_scenario<NameRace>};
}

} // namespace model
