// writers: loads for a data set that is written by two mounts, and that is broken meanwhile. test/upgrade and
// test/e2e/cases/replaced_client.sh start it, and replace what is between the mounts and the origin.
#include <getopt.h>
#include <sys/stat.h>

#include <csignal>
#include <cstdlib>
#include <memory>
#include <random>
#include <thread>
#include <vector>

#include "writers/shared.h"

namespace
{

struct Options {
    unsigned seconds = 30;
    uint64_t seed = 0;
};

bool Parse(int argc, char **argv, Options *o, writers::Shared *shared)
{
    const option options[] = {{"seconds", required_argument, nullptr, 's'},
                              {"seed", required_argument, nullptr, 'S'},
                              {nullptr, 0, nullptr, 0}};

    for (int c; (c = getopt_long(argc, argv, "", options, nullptr)) != -1;) {
        switch (c) {
        case 's': o->seconds = static_cast<unsigned>(atoi(optarg)); break;
        case 'S': o->seed = strtoull(optarg, nullptr, 10); break;
        default: return false;
        }
    }
    if (optind + 3 != argc) {
        return false;
    }
    shared->mounts[0] = argv[optind];
    shared->mounts[1] = argv[optind + 1];
    shared->native = argv[optind + 2];
    o->seed = o->seed != 0 ? o->seed : std::random_device()();
    return true;
}

void Report(const writers::Shared &s)
{
    std::cout << "operations=" << s.operations << " syncs=" << s.records << " reads=" << s.reads
              << " stale=" << s.stale << " names=" << s.names
              << " longest=" << s.longest_ns / 1000000 << "ms WRONG=" << s.wrong << std::endl;
}

} // namespace

int main(int argc, char **argv)
{
    std::vector<std::unique_ptr<writers::Records>> files;
    std::vector<std::thread> threads;
    writers::Shared shared;
    Options o;

    if (!Parse(argc, argv, &o, &shared)) {
        std::cerr << "usage: writers [--seconds N] [--seed N] MOUNT OTHER_MOUNT NATIVE_DIR\n";
        return 2;
    }
    // SIGTERM ends the run early, with the same verdict. No other thread is interrupted by it.
    const timespec second = {1, 0};
    sigset_t term;

    sigemptyset(&term);
    sigaddset(&term, SIGTERM);
    pthread_sigmask(SIG_BLOCK, &term, nullptr);
    std::cout << "seed=" << o.seed << " seconds=" << o.seconds << std::endl;
    for (unsigned i = 0; i < 2; i++) {
        files.push_back(
            std::make_unique<writers::Records>(&shared, "records-" + std::to_string(i)));
        writers::Records *file = files.back().get();

        threads.emplace_back(writers::Operate, &shared, o.seed + i, "random-" + std::to_string(i));
        threads.emplace_back(&writers::Records::Write, file, o.seed + i);
        threads.emplace_back(&writers::Records::Verify, file, o.seed + i, 0);
        threads.emplace_back(&writers::Records::Verify, file, o.seed + i, 1);
    }
    threads.emplace_back(writers::Name, &shared, o.seed);
    for (unsigned s = 1; s <= o.seconds && sigtimedwait(&term, nullptr, &second) != SIGTERM; s++) {
        if (s % 10 == 0) {
            Report(shared);
        }
    }
    shared.stop = true;
    for (std::thread &t : threads) {
        t.join();
    }
    Report(shared);
    return shared.wrong == 0 ? 0 : 1;
}
