// Dates that a server sends.
#include <gtest/gtest.h>

extern "C" {
#include "http/date.h"
}

TEST(HttpDate, OnlyYearsFrom1970To9999Count)
{
    EXPECT_EQ(784111777000, gfsi_http_date_ms("Sun, 06 Nov 1994 08:49:37 GMT"));
    EXPECT_EQ(253402300799000, gfsi_http_date_ms("Fri, 31 Dec 9999 23:59:59 GMT"));
    for (const char *text : {"", "soon", "Wed, 31 Dec 1969 23:59:00 GMT",
                             "Sat, 01 Jan 10000 00:00:00 GMT", "Sun, 03 Nov 1994437089 GMT"}) {
        EXPECT_EQ(0, gfsi_http_date_ms(text)) << text;
    }
}
