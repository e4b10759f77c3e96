// soak: a web directory whose files change all the time, and readers of a mount of it that verify every
// byte. test/e2e/cases/soak.sh starts GooseFS between the two, and kills its processes.
#include <getopt.h>
#include <sys/resource.h>
#include <sys/stat.h>

#include <cstdlib>
#include <fstream>
#include <iostream>
#include <thread>

#include "soak/reader.h"
#include "support/eventually.h"

namespace
{

struct Options {
    unsigned seconds = 30;
    uint64_t seed = 0;
    unsigned files = 64;
    unsigned readers = 10;
    std::string mount, directory;
};

bool Parse(int argc, char **argv, Options *o)
{
    const option options[] = {{"seconds", required_argument, nullptr, 's'},
                              {"seed", required_argument, nullptr, 'S'},
                              {"files", required_argument, nullptr, 'f'},
                              {"readers", required_argument, nullptr, 'r'},
                              {nullptr, 0, nullptr, 0}};

    for (int c; (c = getopt_long(argc, argv, "", options, nullptr)) != -1;) {
        switch (c) {
        case 's': o->seconds = static_cast<unsigned>(atoi(optarg)); break;
        case 'S': o->seed = strtoull(optarg, nullptr, 10); break;
        case 'f': o->files = static_cast<unsigned>(atoi(optarg)); break;
        case 'r': o->readers = static_cast<unsigned>(atoi(optarg)); break;
        default: return false;
        }
    }
    if (optind + 2 != argc || o->files == 0) {
        return false;
    }
    o->mount = argv[optind];
    o->directory = argv[optind + 1];
    o->seed = o->seed != 0 ? o->seed : std::random_device()();
    return true;
}

void Report(const soak::Origin &origin, const soak::Counts &c)
{
    std::cout << "read=" << (c.bytes >> 20) << "MiB";
    for (size_t i = 0; i < std::size(c.whole); i++) {
        std::cout << " " << soak::kWays[i] << "=" << c.whole[i];
    }
    std::cout << " stale=" << c.stale << " absent=" << c.absent
              << " longest_absent=" << c.longest_absent_ms << "ms longest=" << c.longest_ms << "ms "
              << origin.Report() << " WRONG=" << c.wrong << std::endl;
}

// Files change in bursts, so that one changes twice within a second, and others stay for a while.
void Change(soak::Origin *origin, uint64_t seed, const std::atomic<bool> &stop)
{
    std::mt19937_64 random(seed);

    while (!stop) {
        const uint32_t file = static_cast<uint32_t>(random() % origin->files());

        for (uint64_t i = random() % 4; i < 4; i++) {
            origin->Change(file);
            std::this_thread::sleep_for(std::chrono::milliseconds(random() % 100));
        }
        std::this_thread::sleep_for(std::chrono::milliseconds(random() % 150));
    }
}

// Once nothing changes any more, everybody sees the last versions. The index shows minutes: of two changes
// within one, the second may be seen only when that minute is over.
void Settle(soak::Origin *origin, soak::Shared *shared)
{
    soak::Reader last(shared, 0, "last");

    origin->Behave();
    for (uint32_t i = 0; i < origin->files(); i++) {
        if (!Eventually([&] { return last.IsPresent(i); }, 90)) {
            shared->Wrong(soak::Origin::NameOf(i) + " is not at version " +
                          std::to_string(origin->VersionOf(i)) + " after 90 s without changes");
        }
    }
}

} // namespace

int main(int argc, char **argv)
{
    rlimit files;
    std::atomic<bool> stop{false};
    std::vector<std::thread> threads;
    struct stat st;
    Options o;

    if (!Parse(argc, argv, &o)) {
        std::cerr << "usage: soak [--seconds N] [--seed N] [--files N] [--readers N] MOUNT DIR\n";
        return 2;
    }
    getrlimit(RLIMIT_NOFILE, &files); // connections that broke stay open until the end
    files.rlim_cur = files.rlim_max;
    setrlimit(RLIMIT_NOFILE, &files);
    std::cout << "seed=" << o.seed << " seconds=" << o.seconds << std::endl;

    soak::Origin origin(o.files, o.seed);
    soak::Shared shared(origin, o.mount, o.directory);
    std::ofstream(o.directory + "/url") << origin.Url() << std::endl;
    if (!Eventually(
            [&] { return stat((o.mount + "/" + soak::Origin::NameOf(0)).c_str(), &st) == 0; },
            120)) {
        std::cerr << "soak: nothing is mounted at " << o.mount << "\n";
        return 1;
    }
    threads.emplace_back([&] { Change(&origin, o.seed, stop); });
    for (unsigned i = 0; i < o.readers; i++) {
        threads.emplace_back([&, i] {
            soak::Reader reader(&shared, o.seed + i, "reader-" + std::to_string(i));
            while (!stop) {
                reader.Round();
            }
        });
    }
    for (unsigned s = 1; s <= o.seconds; s++) {
        std::this_thread::sleep_for(std::chrono::seconds(1));
        if (s % 10 == 0) {
            Report(origin, shared.counts);
        }
    }
    stop = true;
    for (std::thread &t : threads) {
        t.join();
    }
    Settle(&origin, &shared);
    Report(origin, shared.counts);
    for (const auto &whole : shared.counts.whole) {
        if (whole == 0) {
            shared.Wrong("one of the ways to read was never successful");
        }
    }
    return shared.counts.wrong == 0 ? 0 : 1;
}
