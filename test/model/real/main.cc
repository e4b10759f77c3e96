// real_model: the model of the contract against real processes. test/model/README.md describes it.
#include "calls.h"
#include "cluster.h"

int main(int argc, char **argv)
{
    if (argc == 3 && argv[1] == real::PROGRAM_OPTION) {
        return real::serve_calls(static_cast<uint32_t>(strtoul(argv[2], nullptr, 10)));
    }
    return model::run_command_line(argc, argv,
                                   {.name = "real",
                                    .is_deterministic = false,
                                    .run_time = 25 * model::SECOND,
                                    .longest_fault = 8 * model::SECOND,
                                    .cache_bytes = int64_t{64} << 20,
                                    .run = real::run_cluster});
}
