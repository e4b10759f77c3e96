// Attacks a data set of `goosefs up` for a while, and says what was not as it should be:
//
//   hostile --state=DIR --tls=DIR --origin=URL [--seconds=60] [--seed=N]
//
// Everything that listens gets valid, random and malicious content: ports, unix sockets, methods,
// frames; without a credential and with each role's. Afterwards every process has to run as before,
// with bounded memory, and nobody may have been answered what the table of rights does not allow.
#include <signal.h>

#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <functional>
#include <thread>

#include <gfs/base/clock.h>
#include <gfs/mounter/launch_proto.h>

#include "hostile.h"

void Report::Wrong(const std::string &what)
{
    std::lock_guard<std::mutex> lock(mutex_);
    if (wrong_.size() < 100) {
        wrong_.insert(what);
    }
}

bool Report::Print()
{
    std::lock_guard<std::mutex> lock(mutex_);
    for (const auto &count : counts_) {
        printf("%8llu %s\n", static_cast<unsigned long long>(count.second), count.first.c_str());
    }
    for (const std::string &what : wrong_) {
        printf("WRONG: %s\n", what.c_str());
    }
    return wrong_.empty();
}

void Attack::AddTicket(const std::string &ticket)
{
    std::lock_guard<std::mutex> lock(mutex);
    if (tickets.size() < 100) {
        tickets.push_back(ticket);
    }
}

std::string Attack::SomeTicket(Random &r)
{
    std::lock_guard<std::mutex> lock(mutex);
    return tickets.empty() ? "" : r.Of(tickets);
}

namespace
{

// Allocators keep what floods have freed: a sanitized master grows by over 500 MB.
constexpr long kGrowthKb = 768 * 1024;

void CheckProcesses(const std::string &state, Attack &attack)
{
    std::map<int, Process> now;
    for (const Process &process : FindTargets(state).processes) {
        now[process.pid] = process;
    }
    for (const Process &before : attack.targets.processes) {
        const Process &after = now[before.pid];
        printf("%s %d: %ld MB, now %ld MB\n", before.name.c_str(), before.pid, before.rss_kb / 1024,
               after.rss_kb / 1024);
        if (after.start != before.start) {
            attack.report.Wrong(before.name + " ended");
        } else if (after.rss_kb > before.rss_kb + kGrowthKb) {
            attack.report.Wrong(before.name + " grew without bounds");
        }
    }
}

std::string Option(int argc, char **argv, const char *name, const std::string &fallback)
{
    std::string prefix = std::string("--") + name + "=";
    for (int i = 1; i < argc; i++) {
        if (strncmp(argv[i], prefix.c_str(), prefix.size()) == 0) {
            return argv[i] + prefix.size();
        }
    }
    return fallback;
}

} // namespace

int main(int argc, char **argv)
{
    Attack attack;
    std::string state = Option(argc, argv, "state", "");
    uint64_t seed = strtoull(
        Option(argc, argv, "seed", std::to_string(gfs_clock_wall_ms())).c_str(), nullptr, 0);
    int64_t seconds = atoll(Option(argc, argv, "seconds", "60").c_str());

    signal(SIGPIPE, SIG_IGN);
    attack.tls = Option(argc, argv, "tls", "");
    attack.origin = Option(argc, argv, "origin", "http://127.0.0.1:1/");
    attack.targets = state.empty() ? Targets{} : FindTargets(state);
    if (attack.targets.ports.empty() || attack.targets.sockets.empty()) {
        fprintf(stderr, "hostile: nothing listens for --state='%s'\n", state.c_str());
        return 2;
    }
    printf("seed %llu, %lld s, %zu processes, %zu ports, %zu unix sockets\n",
           static_cast<unsigned long long>(seed), static_cast<long long>(seconds),
           attack.targets.processes.size(), attack.targets.ports.size(),
           attack.targets.sockets.size());
    fflush(stdout);

    attack.deadline = gfs_clock_mono() + seconds * GFS_NS_PER_S;
    std::vector<std::thread> threads;
    for (uint64_t i = 0; i < 2; i++) {
        threads.emplace_back([&attack, seed, i] { AttackMethods(attack, seed * 10 + i); });
        threads.emplace_back([&attack, seed, i] { AttackPorts(attack, seed * 10 + 2 + i); });
    }
    threads.emplace_back([&attack] { AttackPlaces(attack); });
    threads.emplace_back([&attack] { AttackGuests(attack); });
    for (unsigned uid : {0u, static_cast<unsigned>(GFS_LAUNCH_ID), 65534u}) {
        threads.emplace_back([&attack, seed, uid] { AttackSockets(attack, seed * 10 + uid, uid); });
    }
    for (std::thread &thread : threads) {
        thread.join();
    }
    CheckProcesses(state, attack);
    return attack.report.Print() ? 0 : 1;
}
