// Parallel loops, alone and with threads that they share.
#include <gtest/gtest.h>

#include <atomic>
#include <functional>
#include <thread>

#include <gfs/base/parallel.h>

namespace
{

using Body = std::function<int(size_t, gfs_err *)>;

int Call(void *body, size_t i, gfs_err *err)
{
    return (*static_cast<Body *>(body))(i, err);
}

// Each call waits until `width` of them have run at once.
struct Meeting {
    int Join()
    {
        EXPECT_LE(++running, width);
        calls++;
        while (calls < width) {
            std::this_thread::yield();
        }
        running--;
        return 0;
    }

    int width;
    std::atomic<int> running{0}, calls{0};
};

TEST(Parallel, UsesExactlyItsThreads)
{
    Meeting meeting{5};
    Body body = [&](size_t, gfs_err *) { return meeting.Join(); };

    EXPECT_EQ(0, gfs_in_parallel(100, 5, Call, &body, nullptr));
    EXPECT_EQ(100, meeting.calls);
}

TEST(Parallel, NestedLoopsShareTheSpareThreadsAndGiveThemBack)
{
    unsigned spare = 6;
    Meeting meeting{7};
    Body inner = [&](size_t, gfs_err *) { return meeting.Join(); };
    Body outer = [&](size_t, gfs_err *err) {
        return gfs_in_parallel_shared(50, &spare, Call, &inner, err);
    };

    EXPECT_EQ(0, gfs_in_parallel_shared(3, &spare, Call, &outer, nullptr));
    EXPECT_EQ(150, meeting.calls);
    EXPECT_EQ(6u, spare);
}

TEST(Parallel, NoCallBeginsAfterAnError)
{
    unsigned spare = 0;
    size_t calls = 0;
    gfs_err error{};
    Body body = [&](size_t i, gfs_err *err) {
        calls++;
        return i == 2 ? gfs_err_set(err, GFS_EIO, "the third") : 0;
    };

    EXPECT_EQ(GFS_EIO, gfs_in_parallel_shared(10, &spare, Call, &body, &error));
    EXPECT_STREQ("the third", error.text);
    EXPECT_EQ(3u, calls);
}

} // namespace
