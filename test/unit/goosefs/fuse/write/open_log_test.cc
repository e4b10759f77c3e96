// Which open files are written back.
#include <gtest/gtest.h>

#include <gfs/base/clock.h>

extern "C" {
#include "write/open_log.h"
}

namespace
{

constexpr uint64_t kMiB = 1 << 20;
constexpr int kNever = 86400;

// The age in seconds at which the writer ends.
int DueAfter(const gfsi_fuse_write_pattern &pattern, uint64_t size)
{
    int age = 0;

    while (age < kNever && !gfsi_fuse_open_log_is_due(&pattern, age * GFS_NS_PER_S, size)) {
        age++;
    }
    return age;
}

gfsi_fuse_write_pattern Appends(int count, uint64_t bytes, int64_t pause_ms)
{
    gfsi_fuse_write_pattern pattern = {};

    for (int i = 0; i < count; i++) {
        gfsi_fuse_open_log_note_growth(&pattern, bytes, (1000 + i * pause_ms) * GFS_NS_PER_MS);
    }
    return pattern;
}

TEST(OpenLog, ALargerLogIsUploadedLessOften)
{
    const gfsi_fuse_write_pattern lines = Appends(30000, 100, 1);

    EXPECT_EQ(DueAfter(lines, lines.bytes), 30);
    EXPECT_EQ(DueAfter(lines, 200 * kMiB), 200);
    EXPECT_EQ(DueAfter(lines, 100000 * kMiB), 1800);
}

TEST(OpenLog, ACheckpointIsNoLogHoweverLongItPauses)
{
    EXPECT_EQ(DueAfter(Appends(25600, 8192, 1), 200 * kMiB), kNever);
    EXPECT_EQ(DueAfter(Appends(200, kMiB, 60000), 200 * kMiB), kNever);
}

TEST(OpenLog, ADatabaseIsNoLog)
{
    gfsi_fuse_write_pattern pages = Appends(1, 4096, 0);

    pages.in_place = true;
    EXPECT_EQ(DueAfter(pages, 4096), kNever);
    EXPECT_EQ(DueAfter({}, 4096), kNever) << "a successor knows no earlier writes";
}

} // namespace
