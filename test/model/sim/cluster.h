// The simulated cluster as the model's world: its machines, their processes, and the faults.
#pragma once

#include <array>

#include "mount.h"

namespace sim
{

class Cluster : public model::World
{
  public:
    // Starts all processes, and returns when each node shows the bucket.
    explicit Cluster(const model::Setup &setup);

    [[nodiscard]] Nanos now() const override
    {
        return sim::now() - started_at_;
    }
    void sleep(Nanos duration) override
    {
        sim::sleep(duration);
    }
    void spawn(std::function<void()> task) override
    {
        sim::spawn(nullptr, "task", std::move(task));
    }

    std::unique_ptr<model::Program> program(int node, uint32_t uid) override;
    model::Bucket &bucket() override;
    model::CommandResult command(const std::vector<std::string> &arguments, Nanos limit) override;

    void strike(const model::Fault &fault) override;
    int leader() override;
    std::vector<std::string> crashes() override
    {
        return crashes_;
    }

  private:
    // Each count says how many faults keep something down or full.
    struct Host {
        Process *server = nullptr;
        std::shared_ptr<Mount> mount;
        int power_faults = 0;
        int server_faults = 0;
        int mount_faults = 0;
        int disk_faults = 0;
        Nanos leads_since = -1;
    };

    void install_machine(int number);
    Process *new_daemon(int number, const std::string &name);
    void start_what_may_run(int number);
    void begin(const model::Fault &fault, int number, std::vector<Process *> &frozen);
    void end(model::FaultKind kind, int number);
    void cut_power(int number);
    void end_mount(int number);
    void await(const std::vector<std::string> &arguments, std::string_view expected);

    model::Setup setup_;
    Nanos started_at_ = 0;
    std::array<Host, model::MACHINES> hosts_;
    std::map<int, int> freezes_; // by pid
    Waiters mounted_;
    std::vector<std::string> crashes_;
};

} // namespace sim
