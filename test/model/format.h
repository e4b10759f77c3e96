// std::format, with its machinery compiled once and not for seconds in every file.
#pragma once

#include <format>
#include <string>

namespace model
{

std::string format_arguments(std::string_view pattern, std::format_args arguments);

template <typename... Arguments>
std::string format(std::format_string<Arguments...> pattern, Arguments &&...arguments)
{
    return format_arguments(pattern.get(), std::make_format_args(arguments...));
}

} // namespace model
