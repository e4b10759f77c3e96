// Which connections cost much more than they can be good for.
extern "C" {
#include "flood.h"
}

#include <string>

#include <gtest/gtest.h>

#include <gfs/base/clock.h>

namespace
{

enum { kData, kHeaders, kPriority, kReset, kSettings, kPing = 6, kWindow = 8 };

std::string Frame(char type, size_t len)
{
    return std::string{'\0', static_cast<char>(len >> 8), static_cast<char>(len), type} +
           std::string(5 + len, 'x');
}

class Flood : public testing::Test
{
  protected:
    void SetUp() override
    {
        gfsi_rpc_flood_begin(&flood_, 0);
        ASSERT_TRUE(Read("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"));
    }
    bool Read(const std::string &bytes)
    {
        return gfsi_rpc_flood_read(&flood_, reinterpret_cast<const uint8_t *>(bytes.data()),
                                   bytes.size(), now_);
    }
    // How many of them are one too many; `limit` when none is.
    int Bear(const std::string &frames, int limit, int64_t pause_ns = 0)
    {
        int n = 0;
        while (n < limit && Read(frames)) {
            now_ += pause_ns;
            n++;
        }
        return n;
    }

    gfsi_rpc_flood flood_;
    int64_t now_ = 0;
};

} // namespace

TEST_F(Flood, CallsThatAreTakenBackBeforeTheServerSawThem)
{
    EXPECT_LT(Bear(Frame(kHeaders, 50) + Frame(kReset, 4), 1000000), 2000);
}

TEST_F(Flood, NotCallsThatTheServerGot)
{
    for (int i = 0; i < 100000; i++) {
        ASSERT_TRUE(Read(Frame(kHeaders, 50) + Frame(kData, 20) + Frame(kReset, 4)));
        gfsi_rpc_flood_got_call(&flood_);
    }
}

TEST_F(Flood, NotCallsThatEndWithAnEmptyFrame)
{
    for (int i = 0; i < 100000; i++) {
        ASSERT_TRUE(Read(Frame(kHeaders, 50) + Frame(kData, 20) + Frame(kData, 0)));
        gfsi_rpc_flood_got_call(&flood_);
    }
}

TEST_F(Flood, NotAClientThatTakesSomeCallsBackNowAndThen)
{
    const std::string call = Frame(kHeaders, 50) + Frame(kReset, 4);
    EXPECT_EQ(Bear(call, 100000, GFS_NS_PER_S / 50), 100000);
}

TEST_F(Flood, FramesThatCarryNothing)
{
    for (char type : {kPriority, kReset, kSettings, kPing}) {
        SetUp();
        EXPECT_LT(Bear(Frame(type, 8), 1000000), 100000) << static_cast<int>(type);
    }
    SetUp();
    EXPECT_LT(Bear(Frame(kData, 0), 1000000), 100000);
}

TEST_F(Flood, NotBytesAndRoomForBytes)
{
    EXPECT_EQ(Bear(Frame(kData, 16000), 200000), 200000);
    EXPECT_EQ(Bear(Frame(kWindow, 4), 500000, GFS_NS_PER_S / 50000), 500000);
}

TEST_F(Flood, HoweverTheBytesAreCut)
{
    std::string all;
    for (int i = 0; i < 3000; i++) {
        all += Frame(kHeaders, 300);
    }
    bool fine = true;
    for (size_t at = 0, n = 1; at < all.size(); at += n, n = n % 700 + 1) {
        fine = Read(all.substr(at, n)) && fine;
    }
    EXPECT_FALSE(fine);
    EXPECT_EQ(flood_.calls, 3000);
}
