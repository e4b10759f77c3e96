// Several tools change one directory of the bucket, and each then asks for fresh names. However
// their listings overlap, each answer has the change that came before its request.
#include <algorithm>

#include "scenario.h"

namespace model
{
namespace
{

constexpr int TOOLS = 3;
constexpr Nanos LEASE = 2200 * MILLISECOND;

class FreshListings : public Scenario
{
  public:
    using Scenario::Scenario;

    void step(const Step &step) override;

    void quiesce() override
    {
    }

    // The ending compares each mount with the bucket.
    void check_mount(int) override
    {
    }

    [[nodiscard]] bool has_other_tool() const override
    {
        return true;
    }

  private:
    int populate(Caller &caller) override;
    void check_change(const BucketChange &change, const std::optional<Object> &previous) override;
    bool refresh(const std::string &operation);
    void change_and_look(const Step &step, const std::string &path, uint32_t choice);
};

// The masters list no directory that write-back has yet to make.
int FreshListings::populate(Caller &)
{
    if (run.command({"fs", "persist", "--timeout", "60s", "/data/" + root}, 2 * MINUTE, this)
            .status != 0) {
        fail("persist.fails", "fs persist has failed without any fault");
    }
    return 0;
}

// Returns whether the command has promised fresh names.
bool FreshListings::refresh(const std::string &operation)
{
    const std::string directory = "/data/" + root;
    const Nanos begin = now();

    if (operation == "load-metadata") {
        return run.command({"fs", "loadMetadata", "-F", directory}, 20 * SECOND, this).status == 0;
    }

    // While the origin fails, a listing shows the known names.
    const bool is_fresh =
        operation == "load"
            ? run.command({"fs", "load", "--refresh", directory}, 20 * SECOND, this).status == 0
            : run.command({"fs", "ls", "-f", directory}, 20 * SECOND, this).status == 0 &&
                  !run.faults.store_disturbed(begin);

    run.world.sleep(LEASE); // these two do not wait for the clients
    return is_fresh;
}

// A lookup of a missing name would ask the origin by itself, so the look begins with a listing.
void FreshListings::change_and_look(const Step &step, const std::string &path, uint32_t choice)
{
    const bool exists = !run.bucket.contains(path) || choice % 2 == 0;
    const WriteId id = run.new_write();
    const std::string bytes = pattern(id, 0, 16 + id % 1000);
    std::vector<std::string> names;
    Attributes attributes;

    run.world.sleep(choice % 150 * MILLISECOND);
    if (exists) {
        run.world.bucket().put(path, bytes);
    } else {
        run.world.bucket().remove(path);
    }
    if (!refresh(step.operation)) {
        return;
    }

    const auto program = caller(step.node);
    if (!succeeded(*program, program->list(root, names))) {
        return;
    }
    if (std::ranges::contains(names, path.substr(root.size() + 1)) != exists) {
        fail("other-tool.refresh-is-old", text(path, exists ? " is missing" : " is still listed",
                                               " on node ", step.node, " after a forced refresh"));
    } else if (exists && succeeded(*program, program->lstat(path, attributes)) &&
               attributes.size != std::ssize(bytes)) {
        fail("other-tool.refresh-is-old",
             text(path, " has its former size on node ", step.node, " after a forced refresh"));
    }
}

void FreshListings::step(const Step &step)
{
    std::vector<std::function<void()>> tools;

    for (uint32_t tool = 1; tool <= TOOLS; tool++) {
        tools.emplace_back([this, &step, tool] {
            change_and_look(step, text(root, "/k", tool), step.target / tool);
        });
    }
    run.run_together(tools);
}

void FreshListings::check_change(const BucketChange &change, const std::optional<Object> &)
{
    if (!change.by_other_tool && !change.key.ends_with('/') && !is_reserved(change.key)) {
        fail("other-tool.object-changed",
             change.key + " was changed, although programs only read here");
    }
}

} // namespace

ScenarioKind fresh_listings_scenario()
{
    return {"fresh-listings",
            1,
            8,
            {{"load-metadata", 2, true}, {"list", 2}, {"load", 1}},
            create_scenario<FreshListings>};
}

} // namespace model
