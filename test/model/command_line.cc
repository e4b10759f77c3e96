// The command line of both programs: which seeds to run, and what to print about them.
#include <getopt.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <random>
#include <sstream>

#include "runner.h"
#include "text.h"

namespace model
{
namespace
{

constexpr const char *USAGE = R"(Usage: %s [OPTION...]
Runs seeded operations and faults against a cluster, and checks the contract of test/model/README.md.
Exits with 0 if only known faults have shown, with 1 otherwise, and with 2 on wrong usage.

  --seed N             run one seed
  --seeds A-B          run these seeds
  --seconds S          start no seed after this time; without --seeds, run new ones until then
  --plan FILE          run a plan that an earlier failure has left
  --jobs J             run so many seeds at a time (default: 1)
  --expect-known       fail if a known fault that is listed for this platform does not show
  --known FILE         the list of known faults (default: test/model/known-faults.txt)
  --pursue NAME        treat this known fault as a failure, to see and shrink it
  --keep-going         go on after a failure, and do not shrink it
  --no-shrink          report a failure with its whole plan
  --shrink-seconds S   the time for shrinking (default: 300)
  --check-determinism  run each seed twice, and compare the histories
  --directory DIR      for the plans, histories and logs of failures (default: a new one in /tmp)
  --verbose            print each history; the simulator also writes a failure's trace.log
  --help               show this
)";

struct Options {
    uint64_t first_seed = 0;
    uint64_t last_seed = UINT64_MAX;
    bool has_seeds = false;
    uint64_t seconds = 0;
    uint64_t shrink_seconds = 300;
    std::string plan_file;
    std::string known_file = MODEL_KNOWN_FAULTS;
    std::string pursued;
    bool expects_known = false;
    bool keeps_going = false;
    bool checks_determinism = false;
    bool wants_help = false;
    Runner::Options runner;
};

bool parse_number(const std::string &digits, uint64_t &number)
{
    number = strtoull(digits.c_str(), nullptr, 10);
    return text(number) == digits;
}

bool take_option(int letter, const std::string &value, Options &options)
{
    const size_t dash = value.find('-');

    switch (letter) {
    case 's':
        options.has_seeds = true;
        return parse_number(value.substr(0, dash), options.first_seed) &&
               parse_number(value.substr(dash + 1), options.last_seed) &&
               options.first_seed <= options.last_seed;
    case 't': return parse_number(value, options.seconds);
    case 'T': return parse_number(value, options.shrink_seconds);
    case 'j': return parse_number(value, options.runner.jobs) && options.runner.jobs > 0;
    case 'p': options.plan_file = value; return true;
    case 'k': options.known_file = value; return true;
    case 'u': options.pursued = value; return true;
    case 'd': options.runner.directory = value; return true;
    case 'e': options.expects_known = true; return true;
    case 'g': options.keeps_going = true; return true;
    case 'n': options.shrink_seconds = 0; return true;
    case 'c': options.checks_determinism = true; return true;
    case 'v': options.runner.verbose = true; return true;
    case 'h': options.wants_help = true; return true;
    default: return false;
    }
}

bool parse_options(int argc, char **argv, Options &options)
{
    constexpr option TABLE[] = {
        {"seed", required_argument, nullptr, 's'},
        {"seeds", required_argument, nullptr, 's'},
        {"seconds", required_argument, nullptr, 't'},
        {"plan", required_argument, nullptr, 'p'},
        {"jobs", required_argument, nullptr, 'j'},
        {"expect-known", no_argument, nullptr, 'e'},
        {"known", required_argument, nullptr, 'k'},
        {"pursue", required_argument, nullptr, 'u'},
        {"keep-going", no_argument, nullptr, 'g'},
        {"no-shrink", no_argument, nullptr, 'n'},
        {"shrink-seconds", required_argument, nullptr, 'T'},
        {"check-determinism", no_argument, nullptr, 'c'},
        {"directory", required_argument, nullptr, 'd'},
        {"verbose", no_argument, nullptr, 'v'},
        {"help", no_argument, nullptr, 'h'},
        {},
    };

    optind = 0;
    for (int letter = 0; (letter = getopt_long(argc, argv, "", TABLE, nullptr)) != -1;) {
        if (!take_option(letter, optarg != nullptr ? optarg : "", options)) {
            return false;
        }
    }

    const bool is_complete =
        optind == argc && (options.has_seeds || options.seconds > 0) == options.plan_file.empty();
    optind = 1; // the simulated programs parse their own arguments with the same variable
    return is_complete || options.wants_help;
}

bool read_file(const std::string &path, std::string &contents)
{
    std::ifstream file(path);

    std::getline(file, contents, '\0');
    if (!file.is_open()) {
        fprintf(stderr, "cannot read %s\n", path.c_str());
    }
    return file.is_open();
}

// Each line has a name, the platforms on which the fault must show, and a sentence.
bool read_known_faults(Options &options, const Platform &platform, std::set<std::string> &expected)
{
    std::string contents;

    if (!read_file(options.known_file, contents)) {
        return false;
    }

    std::istringstream lines(contents);
    for (std::string line, name, platforms; std::getline(lines, line);) {
        if (std::istringstream(line) >> name >> platforms && name[0] != '#') {
            options.runner.known.insert(name);
            if (text(",", platforms, ",").contains(text(",", platform.name, ","))) {
                expected.insert(name);
            }
        }
    }
    expected.erase(options.pursued);
    if (!options.pursued.empty() && options.runner.known.erase(options.pursued) == 0) {
        fprintf(stderr, "%s has no fault %s\n", options.known_file.c_str(),
                options.pursued.c_str());
        return false;
    }
    return true;
}

std::string report_of(const Result &result)
{
    return text("FAILED seed ", result.plan.seed, ": ", result.violation, ": ", result.message);
}

void save(const Result &result)
{
    std::filesystem::create_directories(result.directory);
    std::ofstream(result.directory + "/plan") << print_plan(result.plan);
    std::ofstream(result.directory + "/history") << result.history;
    std::ofstream(result.directory + "/report") << report_of(result);
}

class Campaign
{
  public:
    Campaign(const char *program, const Platform &platform, const Options &options)
        : program_(program), platform_(platform), options_(options),
          runner_(platform, options.runner)
    {
    }

    void run_seeds();
    void run_plan(const Plan &plan);
    int summarize(const std::set<std::string> &expected) const;

  private:
    void take(Result result);
    bool is_second_of_pair(Result &result);
    void report_failure(Result result);

    const char *program_;
    const Platform &platform_;
    const Options &options_;
    Runner runner_;
    const Nanos begin_ = wall_clock();
    std::map<uint64_t, std::string> first_histories_;
    std::map<std::string, std::vector<uint64_t>> known_;
    std::map<std::string, std::vector<uint64_t>> failures_;
    Result total_;
    int64_t runs_ = 0;
};

void Campaign::report_failure(Result result)
{
    if (options_.shrink_seconds > 0 && !options_.keeps_going) {
        printf("seed %ju: %s: %s\nshrinking\n", uintmax_t{result.plan.seed},
               result.violation.c_str(), result.message.c_str());
        save(result); // in case a time limit ends this program first
        runner_.cancel();
        result = shrink(runner_, result, static_cast<Nanos>(options_.shrink_seconds) * SECOND);
    }

    const std::string plan = print_plan(result.plan);
    const std::string report = report_of(result);
    save(result);
    if (options_.keeps_going) {
        printf("%s (%s)\n", report.substr(0, report.find('\n')).c_str(), result.directory.c_str());
        return;
    }
    if (std::ranges::count(plan, '\n') <= 60) {
        printf("%s\n%s\n", plan.c_str(),
               std::ranges::count(result.history, '\n') <= 300 ? result.history.c_str() : "");
    }
    printf("%s\nThe plan and the history are in %s. To repeat it with logs:\n  %s --plan %s/plan "
           "--no-shrink --verbose%s%s\n",
           report.c_str(), result.directory.c_str(), program_, result.directory.c_str(),
           options_.pursued.empty() ? "" : " --pursue ", options_.pursued.c_str());
}

// Keeps the first history of a seed, and makes the second a violation if it differs.
bool Campaign::is_second_of_pair(Result &result)
{
    const auto [first, is_new] = first_histories_.emplace(result.plan.seed, result.history);

    if (is_new) {
        return false;
    }
    if (first->second != result.history) {
        const size_t offset =
            std::ranges::mismatch(first->second, result.history).in1 - first->second.begin();
        const size_t line = offset == 0 ? 0 : result.history.rfind('\n', offset - 1) + 1;

        result.violation = "run.not-deterministic";
        result.message = text("two runs differ from here on:\n", first->second.substr(line, 300),
                              "\n---\n", result.history.substr(line, 300), "\n");
    }
    first_histories_.erase(first);
    return true;
}

void Campaign::take(Result result)
{
    if (options_.checks_determinism && !is_second_of_pair(result)) {
        runner_.start(result.plan);
        return;
    }
    if (options_.runner.verbose) {
        fputs(result.history.c_str(), stdout);
    }
    runs_++;
    total_.steps += result.steps;
    total_.calls += result.calls;
    total_.faults += result.faults;
    total_.undecided += result.undecided;
    total_.time += result.time;
    for (const std::string &name : result.known) {
        known_[name].push_back(result.plan.seed);
    }
    if (!result.violation.empty()) {
        failures_[result.violation].push_back(result.plan.seed);
        report_failure(std::move(result));
    }
    fflush(stdout);
}

void Campaign::run_seeds()
{
    const Nanos limit = static_cast<Nanos>(options_.seconds) * SECOND;
    uint64_t seed = options_.has_seeds ? options_.first_seed : std::random_device()();

    printf("%s: seeds from %ju\n", platform_.name.c_str(), uintmax_t{seed});
    while (failures_.empty() || options_.keeps_going) {
        while (!runner_.is_full() && seed <= options_.last_seed &&
               (limit == 0 || wall_clock() - begin_ < limit)) {
            runner_.start(generate_plan(seed++, platform_));
        }
        if (runner_.is_idle()) {
            break;
        }
        take(runner_.wait());
    }
    runner_.cancel();
}

void Campaign::run_plan(const Plan &plan)
{
    runner_.start(plan);
    while (!runner_.is_idle()) {
        take(runner_.wait());
    }
}

int Campaign::summarize(const std::set<std::string> &expected) const
{
    const auto print = [](const char *label, const auto &seeds_by_name) {
        for (const auto &[name, seeds] : seeds_by_name) {
            printf("  %s %s: %zu of the seeds, such as %ju\n", label, name.c_str(), seeds.size(),
                   uintmax_t{std::ranges::min(seeds)});
        }
    };
    bool has_passed = failures_.empty();

    puts(text(platform_.name, ": ", runs_, " seeds, ", total_.steps, " steps, ", total_.calls,
              " calls, ", total_.faults, " faults, ", total_.undecided, " undecided scenarios, ",
              total_.time / SECOND, " s in the world, ", (wall_clock() - begin_) / SECOND,
              " s real")
             .c_str());
    print("known", known_);
    print("FAILED", failures_);
    for (const std::string &name : expected) {
        if (options_.expects_known && failures_.empty() && !known_.contains(name)) {
            printf("  FAILED: %s no longer shows. If it is mended, remove it from %s.\n",
                   name.c_str(), options_.known_file.c_str());
            has_passed = false;
        }
    }
    return has_passed ? 0 : 1;
}

} // namespace

int run_command_line(int argc, char **argv, const Platform &platform)
{
    Options options;
    std::set<std::string> expected;
    std::string plan_text;
    Plan plan;

    if (!parse_options(argc, argv, options) ||
        (options.checks_determinism && !platform.is_deterministic)) {
        fprintf(stderr, USAGE, argv[0]);
        return 2;
    }
    if (options.wants_help) {
        printf(USAGE, argv[0]);
        return 0;
    }
    if (!read_known_faults(options, platform, expected) ||
        (!options.plan_file.empty() && !read_file(options.plan_file, plan_text))) {
        return 2;
    }
    if (const std::string error = options.plan_file.empty() ? "" : parse_plan(plan_text, plan);
        !error.empty()) {
        fprintf(stderr, "%s: %s\n", options.plan_file.c_str(), error.c_str());
        return 2;
    }

    const bool has_own_directory = options.runner.directory.empty();
    if (has_own_directory) {
        options.runner.directory = text(std::filesystem::temp_directory_path().string(),
                                        "/goosefs-", platform.name, "-", getpid());
    }

    Campaign campaign(argv[0], platform, options);
    if (options.plan_file.empty()) {
        campaign.run_seeds();
    } else {
        campaign.run_plan(plan);
    }
    if (has_own_directory) {
        rmdir(options.runner.directory.c_str()); // fails if a failure has left its files
    }
    return campaign.summarize(expected);
}

} // namespace model
