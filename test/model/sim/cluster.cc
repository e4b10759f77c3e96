#include "cluster.h"

#include <gfs/cli/cli.h>

#include <cstdio>

#include "../fault_log.h"
#include "clock_calls.h"
#include "daemons.h"
#include "disk.h"
#include "inspector.h"
#include "network.h"
#include "store.h"
#include "volume.h"

namespace sim
{

namespace
{

using model::FaultKind;

constexpr const char *CONFIGURATION = "/etc/goosefs";
constexpr const char *PROPERTIES = "/etc/goosefs/goosefs-site.properties";
constexpr const char *MOUNT_POINT = "/mnt/goosefs";
constexpr int64_t DISK_BYTES = int64_t{64} << 30;
constexpr Nanos OVER_A_DAY = MINUTE * 60 * 25;
constexpr Nanos RESTART_AFTER_CRASH = 10 * SECOND;

std::string address_of(int number)
{
    return model::format("10.0.0.{}", number + 1);
}

bool has_volume(const model::Setup &setup)
{
    return setup.origin == model::Origin::Directory;
}

std::string masters_at(int port)
{
    std::string list;
    for (int number = model::NODES; number < model::MACHINES; number++) {
        list += model::format("{}{}:{}", list.empty() ? "" : ",", address_of(number), port);
    }
    return list;
}

std::string properties_of(const model::Setup &setup)
{
    std::map<std::string, std::string> properties = setup.properties;
    std::string text;

    properties.insert({
        {"goosefs.master.rpc.addresses", masters_at(9200)},
        {"goosefs.master.embedded.journal.addresses", masters_at(9202)},
        {"goosefs.master.journal.folder", "/var/goosefs/journal"},
        {"goosefs.worker.tieredstore.level0.alias", "HDD"},
        {"goosefs.worker.tieredstore.level0.dirs.path", CACHE_DIRECTORY},
        {"goosefs.worker.tieredstore.level0.dirs.quota", std::to_string(setup.cache_bytes)},
        {"goosefs.worker.data.server.domain.socket.group", "0"},
        {"goosefs.fuse.writable", "true"},
        {"goosefs.fuse.start.masters.required", "false"},
        // These need a real kernel.
        {"goosefs.fuse.splice.enabled", "false"},
        {"goosefs.fuse.passthrough.enabled", "false"},
        {"goosefs.fuse.seccomp.enabled", "false"},
        {"goosefs.fuse.busy.poll", "0"},
    });
    if (has_volume(setup)) {
        properties["goosefs.underfs.local.roots"] = VOLUME_PARENT;
    }
    if (const char *levels = std::getenv("GFS_SIM_LOG"); levels != nullptr) {
        properties["goosefs.log.level"] = levels;
    }
    for (const auto &[name, value] : properties) {
        text += model::format("{}={}\n", name, value);
    }
    return text;
}

int command_main(int argc, char **argv)
{
    FILE *output = fdopen(1, "w");
    std::setvbuf(output, nullptr, _IONBF, 0);
    const int status = gfs_cli_run(
        argc, argv, [](const char *name) -> const char * { return std::getenv(name); }, output,
        output);
    std::fclose(output);
    return status;
}

std::vector<std::string> mount_command(const model::Setup &setup)
{
    std::map<std::string, std::string> options = setup.mount_options;
    std::vector<std::string> words = {"fs", "mount", "--shared"};

    options.insert({{"goosefs.underfs.s3.endpoint", STORE_ENDPOINT},
                    {"goosefs.underfs.s3.access.key", "sim"},
                    {"goosefs.underfs.s3.secret.key", "sim"}});
    if (has_volume(setup)) {
        std::erase_if(options, [](const auto &option) { return option.first.contains(".s3."); });
    }
    for (const auto &[name, value] : options) {
        words.insert(words.end(), {"--option", name + "=" + value});
    }
    words.insert(words.end(),
                 {"/data", has_volume(setup) ? model::format("file://{}", VOLUME_PATH)
                                             : model::format("s3://{}", STORE_BUCKET)});
    return words;
}

} // namespace

Cluster::Cluster(const model::Setup &setup) : setup_(setup)
{
    store_kind = setup.origin;
    for (int number = 0; number <= model::MACHINES; number++) {
        machine_at(number).number = number;
        machine_at(number).address = address_of(number);
        install_machine(number);
    }
    for (int number = 0; number < model::MACHINES; number++) {
        start_what_may_run(number);
    }

    await({"fsadmin", "report"}, model::format("Live Workers: {}\n", model::NODES));
    await(mount_command(setup), "");
    // A client learns the list of workers at intervals.
    sim::sleep(15 * SECOND);
    started_at_ = sim::now();
}

void Cluster::await(const std::vector<std::string> &arguments, std::string_view expected)
{
    const Nanos deadline = sim::now() + MINUTE;
    for (;;) {
        const model::CommandResult result = command(arguments, MINUTE);
        if (result.status == 0 && result.output.contains(expected)) {
            return;
        }
        if (sim::now() > deadline || !crashes_.empty()) {
            unsupported(
                model::format("a cluster that does not start: {}{}", result.output, crashes_));
        }
        sim::sleep(SECOND);
    }
}

void Cluster::install_machine(int number)
{
    Machine &machine = machine_at(number);

    machine.disk = new_disk(DISK_BYTES);
    install_file(*machine.disk, PROPERTIES, properties_of(setup_));
    for (const char *directory : {"/var/goosefs", "/run", "/tmp", MOUNT_POINT}) {
        install_directory(*machine.disk, directory);
    }
    if (has_volume(setup_)) {
        mount_volume(*machine.disk);
    }
}

// A daemon that ends by itself is reported, and its supervisor starts it again.
Process *Cluster::new_daemon(int number, const std::string &name)
{
    Process *process = new_process(machine_at(number), model::format("{}{}", name, number));
    const auto last_line = std::make_shared<std::string>();

    process->on_log = [this, number, last_line](std::string_view line) {
        *last_line = line;
        if (line.contains("became leader") || line.contains("leadership lost")) {
            hosts_[number].leads_since = line.contains("became leader") ? sim::now() : -1;
        }
    };
    process->at_exit.emplace_back([this, number, process, last_line] {
        if (!process->was_killed) {
            crashes_.push_back(model::format("{} ended with status {}: {}", process->name,
                                             process->status, *last_line));
            at(sim::now() + RESTART_AFTER_CRASH, [this, number] { start_what_may_run(number); });
        }
    });
    return process;
}

void Cluster::start_what_may_run(int number)
{
    Host &host = hosts_[number];
    Machine &machine = machine_at(number);
    const bool is_node = number < model::NODES;

    if (host.power_faults > 0) {
        return;
    }
    if (!std::exchange(machine.is_on, true)) {
        machine.booted_at = sim::now();
        network_changed();
    }

    if (host.server_faults == 0 && (host.server == nullptr || !host.server->is_alive)) {
        const std::string name = is_node ? "worker" : "master";
        host.leads_since = -1;
        host.server = new_daemon(number, name);
        exec(*host.server, is_node ? goosefs_worker_main : goosefs_master_main,
             {"goosefs-" + name, "--properties", PROPERTIES, "--hostname=" + machine.address});
    }
    if (is_node && host.mount_faults == 0 && !host.mount) {
        host.mount =
            new_mount([this, number] { return new_daemon(number, "client"); },
                      {"goosefs-fuse", "--properties", PROPERTIES, "mount", MOUNT_POINT, "/"});
        mounted_.wake_all();
    }
}

std::unique_ptr<model::Program> Cluster::program(int node, uint32_t uid)
{
    while (!hosts_[node].mount) {
        mounted_.wait();
    }
    return hosts_[node].mount->program(uid, "data");
}

model::Bucket &Cluster::bucket()
{
    return has_volume(setup_) ? volume_bucket() : store_bucket();
}

model::CommandResult Cluster::command(const std::vector<std::string> &arguments, Nanos limit)
{
    Process *process = new_process(machine_at(model::MACHINES), "command");
    const Nanos deadline = sim::now() + limit;
    std::vector<std::string> words = {"goosefs"};

    words.append_range(arguments);
    process->is_command = true;
    process->environment["GOOSEFS_CONF_DIR"] = CONFIGURATION;
    exec(*process, command_main, words);
    while (process->is_alive && process->exited.wait(deadline)) {
    }
    kill(*process);

    trace("{} returns {}: {}", words, process->status, process->output);
    return {process->was_killed ? -1 : process->status, std::move(process->output)};
}

void Cluster::end_mount(int number)
{
    if (const auto mount = std::exchange(hosts_[number].mount, nullptr)) {
        mount->abort();
    }
}

// The machine is off before its processes die, so their peers hear nothing of it.
void Cluster::cut_power(int number)
{
    Machine &machine = machine_at(number);
    if (!std::exchange(machine.is_on, false)) {
        return;
    }

    trace("power failure of machine {}", number);
    machine.boots++;
    end_mount(number);
    kill(*hosts_[number].server);
    lose_power(*machine.disk);
    network_changed();
}

void Cluster::begin(const model::Fault &fault, int number, std::vector<Process *> &frozen)
{
    const FaultKind kind = fault.kind;
    Host &host = hosts_[number];
    Process *client = host.mount ? host.mount->client() : nullptr;

    switch (kind) {
    case FaultKind::KillClient:
        if (client != nullptr) {
            kill(*client);
        }
        break;
    case FaultKind::KillServer:
        host.server_faults++;
        kill(*host.server);
        break;
    case FaultKind::FreezeClient:
    case FaultKind::FreezeServer:
        if (Process *process = kind == FaultKind::FreezeClient ? client : host.server) {
            freezes_[process->pid]++;
            freeze(*process);
            frozen.push_back(process);
        }
        break;
    case FaultKind::PowerFailure:
    case FaultKind::LoseMachine:
        host.power_faults++;
        cut_power(number);
        if (kind == FaultKind::LoseMachine) {
            install_machine(number);
            set_full(*machine_at(number).disk, host.disk_faults > 0);
        }
        break;
    case FaultKind::LoseMount:
        host.mount_faults++;
        end_mount(number);
        break;
    case FaultKind::FullDisk:
        trace("the disk of machine {} is full", number);
        host.disk_faults++;
        set_full(*machine_at(number).disk, true);
        break;
    case FaultKind::HungDisk:
        trace("the disk of machine {} hangs", number);
        hang_until(*machine_at(number).disk, sim::now() + fault.duration);
        break;
    default: break;
    }
}

void Cluster::end(FaultKind kind, int number)
{
    Host &host = hosts_[number];

    host.server_faults -= kind == FaultKind::KillServer ? 1 : 0;
    host.power_faults -= kind == FaultKind::PowerFailure || kind == FaultKind::LoseMachine ? 1 : 0;
    host.mount_faults -= kind == FaultKind::LoseMount ? 1 : 0;
    if (kind == FaultKind::FullDisk && --host.disk_faults == 0) {
        trace("the disk of machine {} has room again", number);
        set_full(*machine_at(number).disk, false);
    }
    start_what_may_run(number);
}

void Cluster::strike(const model::Fault &fault)
{
    if (model::is_of_store(fault.kind)) {
        (has_volume(setup_) ? begin_volume_fault : begin_store_fault)(fault);
        sim::sleep(fault.duration);
        (has_volume(setup_) ? end_volume_fault : end_store_fault)(fault);
        return;
    }
    if (fault.kind == FaultKind::ClockJump) {
        step_wall_clock(OVER_A_DAY);
        sim::sleep(fault.duration);
        step_wall_clock(OVER_A_DAY);
        return;
    }
    if (fault.kind == FaultKind::Partition) {
        trace("partition of the machines {:06b}", fault.machines);
        add_partition(fault.machines);
        sim::sleep(fault.duration);
        trace("end of the partition {:06b}", fault.machines);
        remove_partition(fault.machines);
        return;
    }

    std::vector<int> struck;
    std::vector<Process *> frozen;
    for (int number = 0; number < model::MACHINES; number++) {
        if ((fault.machines >> number & 1) != 0) {
            struck.push_back(number);
            begin(fault, number, frozen);
        }
    }
    sim::sleep(fault.duration);
    for (Process *process : frozen) {
        if (--freezes_[process->pid] == 0) {
            thaw(*process);
        }
    }
    for (const int number : struck) {
        end(fault.kind, number);
    }
}

int Cluster::leader()
{
    int latest = -1;
    for (int number = model::NODES; number < model::MACHINES; number++) {
        const Host &host = hosts_[number];
        if (host.server->is_alive &&
            host.leads_since > (latest < 0 ? -1 : hosts_[latest].leads_since)) {
            latest = number;
        }
    }
    return latest;
}

} // namespace sim
