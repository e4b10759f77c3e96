#include "format.h"

std::string model::format_arguments(std::string_view pattern, std::format_args arguments)
{
    return std::vformat(pattern, arguments);
}
