// The model in the deterministic simulator.
#include <libxml/parser.h>
#include <malloc.h>
#include <openssl/evp.h>

#include <ctime>

#include "cluster.h"
#include "inspector.h"
#include "thread.h"
#include "trace.h"

namespace
{

// Libraries read the host's files at their first use, which must not be in a simulated process.
void initialize_libraries()
{
    setenv("TZ", "UTC0", 1);
    tzset();
    xmlInitParser();
    for (const EVP_MD *kind : {EVP_md5(), EVP_sha256()}) {
        std::array<unsigned char, EVP_MAX_MD_SIZE> digest;
        EVP_Digest("", 0, digest.data(), nullptr, kind, nullptr);
    }
    // Page faults would cost more than everything else.
    mallopt(M_MMAP_THRESHOLD, 32 << 20);
    mallopt(M_TRIM_THRESHOLD, 1 << 30);
}

void run(const model::Setup &setup, const std::function<void(model::World &)> &body)
{
    initialize_libraries();
    if (setup.verbose) {
        sim::open_trace(setup.directory + "/trace.log");
    }
    sim::spawn(nullptr, "model", [&] {
        body(*new sim::Cluster(setup)); // its tasks and processes outlive the body
        sim::stop_scheduler();
    });
    sim::confine_to_simulation();
    sim::run_scheduler(setup.seed);
    sim::flush_trace();
}

} // namespace

int main(int argc, char **argv)
{
    using model::Origin;
    const model::Platform platform = {
        .name = "sim",
        .is_deterministic = true,
        .run_time = 5 * model::MINUTE,
        .longest_fault = 20 * model::MINUTE,
        .cache_bytes = 32 << 20,
        .origins = {Origin::S3, Origin::S3, Origin::S3, Origin::S3WithoutConditions,
                    Origin::S3WithOpaqueTags, Origin::Directory, Origin::Directory},
        .last_fault = model::FaultKind::ClockJump,
        .inspector = &sim::disk_inspector(),
        .run = run,
    };
    return model::run_command_line(argc, argv, platform);
}
