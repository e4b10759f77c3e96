// Answers of look-ups that serve the open which follows.
#include <cstdlib>
#include <cstring>

#include <gtest/gtest.h>

extern "C" {
#include "backend/looked_up.h"
}

namespace
{

Goosefs__V1__LookupResponse *Response(uint64_t node, const char *ticket = "signed")
{
    Goosefs__V1__LookupResponse response = GOOSEFS__V1__LOOKUP_RESPONSE__INIT;
    Goosefs__V1__FileInfo info = GOOSEFS__V1__FILE_INFO__INIT;
    uint8_t bytes[64];

    info.node = node;
    info.ticket.data = reinterpret_cast<uint8_t *>(const_cast<char *>(ticket));
    info.ticket.len = strlen(ticket);
    response.info = &info;
    size_t len = goosefs__v1__lookup_response__pack(&response, bytes);
    return goosefs__v1__lookup_response__unpack(nullptr, len, bytes);
}

TEST(LookedUp, AfterALostRaceTheLastLookupServesEveryCaller)
{
    gfsi_fuse_looked_up *table = gfsi_fuse_looked_up_new();

    gfsi_fuse_looked_up_keep(table, 5, false, Response(50));
    EXPECT_EQ(nullptr, gfsi_fuse_looked_up_dup_last(table, 5)) << "no request had asked";
    gfsi_fuse_looked_up_keep(table, 5, false, Response(51));
    gfsi_fuse_looked_up_keep(table, 5, false, Response(52));
    gfsi_fuse_looked_up_keep(table, 5, false, Response(52, ""));
    for (int caller = 0; caller < 2; caller++) {
        Goosefs__V1__LookupResponse *last = gfsi_fuse_looked_up_dup_last(table, 5);
        ASSERT_NE(nullptr, last);
        EXPECT_EQ(52u, last->info->node);
        EXPECT_GT(last->info->ticket.len, 0u);
        goosefs__v1__lookup_response__free_unpacked(last, nullptr);
    }
    EXPECT_EQ(nullptr, gfsi_fuse_looked_up_dup_last(table, 5 + 256)) << "another file in its place";
    EXPECT_EQ(nullptr, gfsi_fuse_looked_up_take(table, 5, 0)) << "the masters are asked first";
    gfsi_fuse_looked_up_drop(table, 5);
    EXPECT_EQ(nullptr, gfsi_fuse_looked_up_dup_last(table, 5));
    gfsi_fuse_looked_up_free(table);
}

TEST(LookedUp, ServesOneOpen)
{
    gfsi_fuse_looked_up *table = gfsi_fuse_looked_up_new();

    gfsi_fuse_looked_up_put(table, 5, 0, Response(5));
    EXPECT_EQ(nullptr, gfsi_fuse_looked_up_take(table, 5 + 256, 0)) << "another file in its place";

    Goosefs__V1__LookupResponse *answer = gfsi_fuse_looked_up_take(table, 5, 0);

    ASSERT_NE(nullptr, answer);
    EXPECT_EQ(5u, answer->info->node);
    goosefs__v1__lookup_response__free_unpacked(answer, nullptr);
    EXPECT_EQ(nullptr, gfsi_fuse_looked_up_take(table, 5, 0));
    gfsi_fuse_looked_up_put(table, 6, 0, Response(6));
    gfsi_fuse_looked_up_put(table, 6 + 256, 0,
                            Response(6 + 256)); // the first is freed, and so is this at the end
    gfsi_fuse_looked_up_free(table);
}

TEST(LookedUp, KeepsForWhoComesAgainWhatHeHasFound)
{
    gfsi_fuse_looked_up *table = gfsi_fuse_looked_up_new();

    gfsi_fuse_looked_up_put(table, 5, 77, Response(5));
    EXPECT_EQ(nullptr, gfsi_fuse_looked_up_take(table, 5, 0));
    EXPECT_EQ(nullptr, gfsi_fuse_looked_up_take(table, 5, 77 + 256)) << "another one in its place";
    Goosefs__V1__LookupResponse *answer = gfsi_fuse_looked_up_take(table, 5, 77);
    EXPECT_NE(nullptr, answer);
    goosefs__v1__lookup_response__free_unpacked(answer, nullptr);
    gfsi_fuse_looked_up_free(table);
}

TEST(LookedUp, LeavesAnswersWithoutTicketToTheOpen)
{
    gfsi_fuse_looked_up *table = gfsi_fuse_looked_up_new();

    gfsi_fuse_looked_up_put(table, 5, 0, Response(5, ""));
    EXPECT_EQ(nullptr, gfsi_fuse_looked_up_take(table, 5, 0));
    gfsi_fuse_looked_up_free(table);
}

} // namespace
