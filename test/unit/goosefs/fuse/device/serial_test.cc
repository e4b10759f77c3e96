#include <gtest/gtest.h>

extern "C" {
#include "device/serial.h"
}

namespace
{

class SerialTest : public ::testing::Test
{
  protected:
    void Serve(int requests, bool overlapped)
    {
        for (int i = 0; i < requests; i++) {
            gfsi_fuse_serial_note(&serial_, GFSI_SERIAL_SHORT_NS, overlapped);
        }
    }

    bool IsOn() const
    {
        return gfsi_fuse_serial_is_on(&serial_);
    }

    gfsi_fuse_serial serial_{};
};

TEST_F(SerialTest, BeginsAfterARunOfRequestsWhateverCameBefore)
{
    Serve(1000, true);
    Serve(GFSI_SERIAL_RUN - 1, false);
    EXPECT_FALSE(IsOn());
    Serve(1, false);
    EXPECT_TRUE(IsOn());
}

TEST_F(SerialTest, OutlastsTheRequestsThatOvertakeAForget)
{
    Serve(100, false);
    for (int round = 0; round < 100; round++) {
        Serve(8, true);
        ASSERT_TRUE(IsOn());
        Serve(32, false);
    }
}

TEST_F(SerialTest, EndsSoonAfterASecondProgramHasBegun)
{
    Serve(100000, false);
    Serve(17, true);
    EXPECT_FALSE(IsOn());
}

TEST_F(SerialTest, NeverBeginsWhileHalfOfTheRequestsOverlap)
{
    for (int round = 0; round < 1000; round++) {
        Serve(5, false);
        ASSERT_FALSE(IsOn());
        Serve(5, true);
    }
}

TEST_F(SerialTest, BeginsAnewAfterALongRequest)
{
    Serve(1000, false);
    gfsi_fuse_serial_note(&serial_, GFSI_SERIAL_SHORT_NS + 1, false);
    Serve(GFSI_SERIAL_RUN - 1, false);
    EXPECT_FALSE(IsOn());
}

} // namespace
