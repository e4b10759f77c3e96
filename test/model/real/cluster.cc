#include "cluster.h"

#include <sys/resource.h>

#include <thread>

#include <gfs/base/clock.h>
#include <gfs/pki/pki.h>

#include "machine.h"
#include "proxy.h"
#include "turn.h"

namespace real
{
namespace
{

using enum model::FaultKind;

constexpr gid_t CLIENT_GROUP = 64532;
constexpr int64_t DISK_BYTES_BESIDE_CACHE = int64_t{4} << 30;
const std::string CERTIFICATES = ROOT + "/tls";

void write_certificates()
{
    gfs_pki_set set = {};
    gfs_err err = GFS_ERR_INIT;

    if (gfs_pki_set_renew(&set, gfs_clock_wall_ms(), &err) < 0 ||
        gfs_pki_set_write(CERTIFICATES.c_str(), &set, CLIENT_GROUP, &err) < 0) {
        fail(std::string("certificates: ") + err.text);
    }
    gfs_pki_set_fini(&set);
}

std::string masters_at(const char *port)
{
    std::string list;

    for (int machine = model::NODES; machine < model::MACHINES; machine++) {
        list.append(list.empty() ? "" : ",").append(address_of(machine)).append(port);
    }
    return list;
}

void write_properties(const model::Setup &setup)
{
    std::map<std::string, std::string> properties = setup.properties;
    std::string text;

    properties.insert({
        {"goosefs.master.rpc.addresses", masters_at(":9200")},
        {"goosefs.master.embedded.journal.addresses", masters_at(":9202")},
        {"goosefs.master.journal.folder", DISK + "/journal"},
        {"goosefs.security.tls.dir", CERTIFICATES},
        {"goosefs.worker.tieredstore.level0.alias", "HDD"},
        {"goosefs.worker.tieredstore.level0.dirs.path", DISK + "/cache"},
        {"goosefs.worker.tieredstore.level0.dirs.quota", std::to_string(setup.cache_bytes)},
        {"goosefs.fuse.writable", "true"},
    });
    for (const auto &[name, value] : properties) {
        text.append(name).append("=").append(value).append("\n");
    }
    write_file(PROPERTIES, text);
}

// Each program and each connection to the store costs descriptors.
void raise_descriptor_limit()
{
    rlimit limit = {};

    must(getrlimit(RLIMIT_NOFILE, &limit), "getrlimit");
    limit.rlim_cur = limit.rlim_max;
    must(setrlimit(RLIMIT_NOFILE, &limit), "setrlimit");
}

class Cluster final : public model::World
{
  public:
    explicit Cluster(const model::Setup &setup)
        : sandbox_(setup.directory), network_(sandbox_), bucket_(sandbox_),
          proxy_(sandbox_, bucket_, setup.seed)
    {
        write_certificates();
        write_properties(setup);
        for (int number = 0; number < model::MACHINES; number++) {
            machines_[number] = std::make_unique<Machine>(
                sandbox_, network_, number, setup.cache_bytes + DISK_BYTES_BESIDE_CACHE);
        }
        bucket_.create();
        mount_bucket(setup);
        started_at_ = monotonic_time();
        sandbox_.note("the model's time is 0");
    }

    void end()
    {
        sandbox_.end();
    }

    [[nodiscard]] Nanos now() const override
    {
        return monotonic_time() - started_at_;
    }

    void sleep(Nanos duration) override
    {
        const Yield yield;

        sleep_for(std::max(duration, model::MICROSECOND));
    }

    // What the task has captured is destroyed with the turn, too.
    void spawn(std::function<void()> task) override
    {
        std::thread([own = std::move(task)]() mutable {
            const Turn turn;

            own();
            own = nullptr;
        }).detach();
    }

    std::unique_ptr<model::Program> program(int node, uint32_t uid) override
    {
        const Yield yield;

        return machines_.at(node)->start_program(uid);
    }

    model::Bucket &bucket() override
    {
        return bucket_;
    }

    model::CommandResult command(const Arguments &arguments, Nanos limit) override
    {
        Arguments line = {PROGRAMS + "/goosefs"};

        line.append_range(arguments);
        const Yield yield;
        return run_command(sandbox_, {}, line, limit);
    }

    void strike(const model::Fault &given) override
    {
        const model::Fault fault = given; // Other tasks may change the original.
        const bool is_of_store =
            fault.kind == StoreAway || fault.kind == StoreSlow || fault.kind == StoreFaulty;

        if (is_of_store) {
            proxy_.begin_fault(fault);
            const Yield yield;
            sleep_for(fault.duration);
            proxy_.end_fault(fault);
        } else if (fault.kind == Partition) {
            network_.begin_partition(fault.machines);
            sleep(fault.duration);
            network_.end_partition(fault.machines);
        } else {
            strike_machines(fault);
        }
    }

    int leader() override
    {
        const Yield yield;

        for (int number = model::NODES; number < model::MACHINES; number++) {
            if (machines_[number]->is_serving() &&
                fetch(address_of(number), MASTER_WEB_PORT, new_request("GET", "/metrics"),
                      model::SECOND / 2)
                    .body.contains("\ngoosefs_master_is_leader 1")) {
                return number;
            }
        }
        return -1;
    }

    std::vector<std::string> crashes() override
    {
        const Yield yield;
        std::vector<std::string> lines;

        for (const auto &machine : machines_) {
            lines.append_range(machine->crashes());
        }
        return lines;
    }

  private:
    void mount_bucket(const model::Setup &setup)
    {
        const std::string endpoint = "http://" + HUB_ADDRESS + ":" + std::to_string(PROXY_PORT);

        wait_for("a leader; see " + sandbox_.log_path("master-*"), [&] { return leader() >= 0; });
        wait_for("the workers; see " + sandbox_.log_path("worker-*"), [&] {
            return command({"fsadmin", "report"}, 10 * model::SECOND)
                .output.contains("Live Workers: " + std::to_string(model::NODES) + "\n");
        });
        std::string options;
        for (const auto &[name, value] : setup.mount_options) {
            options += " --option " + name + "=" + value;
        }
        // The modes are those that the controller gives a writable dataset.
        run_script(sandbox_, {},
                   PROGRAMS + "/goosefs fs mount --shared --option fs.s3a.endpoint=" + endpoint +
                       " --option fs.s3a.access.key=" + ACCESS_KEY +
                       " --option fs.s3a.secret.key=" + SECRET_KEY + options +
                       " --option goosefs.underfs.default.mode=0666 /data s3://" + BUCKET_NAME +
                       "/\n" + PROGRAMS + "/goosefs fs chmod 777 /data");
        for (int node = 0; node < model::NODES; node++) {
            machines_[node]->allow_mount();
        }
        for (int node = 0; node < model::NODES; node++) {
            machines_[node]->await_mount();
        }
    }

    void strike_machines(const model::Fault &fault)
    {
        std::vector<Machine *> struck;

        for (int number = 0; number < model::MACHINES; number++) {
            if ((fault.machines >> number & 1) != 0) {
                struck.push_back(machines_[number].get());
            }
        }
        Machine::begin_fault(fault.kind, struck);

        const Yield yield;
        sleep_for(fault.duration);
        for (Machine *machine : struck) {
            machine->end_fault(fault.kind);
        }
        for (Machine *machine : struck) {
            machine->await_start();
        }
    }

    Sandbox sandbox_;
    Network network_;
    Bucket bucket_;
    Proxy proxy_;
    std::array<std::unique_ptr<Machine>, model::MACHINES> machines_;
    Nanos started_at_ = 0;
};

} // namespace

// The other tasks end by never getting the turn again. Their threads may be anywhere in the
// cluster's code, so the cluster is not destroyed.
void run_cluster(const model::Setup &setup, const std::function<void(model::World &)> &body)
{
    raise_descriptor_limit();
    auto *cluster = new Cluster(setup);

    Turn::take();
    body(*cluster);
    cluster->end();
}

} // namespace real
