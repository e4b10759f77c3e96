// Builds the lines of histories and messages. <format> would double the time to compile each file.
#pragma once

#include <cstdio>
#include <string>
#include <type_traits>

#include "world.h"

namespace model
{

template <typename... Parts> std::string text(const Parts &...parts)
{
    std::string all;
    const auto add = [&all]<typename Part>(const Part &part) {
        if constexpr (std::is_integral_v<Part>) {
            all += std::to_string(part);
        } else {
            all += part;
        }
    };

    (add(parts), ...);
    return all;
}

inline std::string seconds(Nanos time)
{
    char digits[32];

    snprintf(digits, sizeof(digits), "%.6f", static_cast<double>(time) / SECOND);
    return digits;
}

inline std::string octal(uint32_t mode)
{
    char digits[16];

    snprintf(digits, sizeof(digits), "0%o", mode);
    return digits;
}

} // namespace model
