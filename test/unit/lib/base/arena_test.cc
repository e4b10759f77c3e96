#include <gfs/base/arena.h>

#include <cstdint>
#include <cstring>

#include <gtest/gtest.h>

TEST(Arena, MemoryIsZeroedAndAligned)
{
    gfs_arena arena = GFS_ARENA_INIT(SIZE_MAX);
    for (size_t size : {1u, 7u, 100000u, 3u}) {
        char *p = static_cast<char *>(gfs_arena_alloc(&arena, size));
        ASSERT_NE(p, nullptr);
        EXPECT_EQ(reinterpret_cast<uintptr_t>(p) % alignof(max_align_t), 0u);
        EXPECT_EQ(p[0], 0);
        EXPECT_EQ(p[size - 1], 0);
        memset(p, 0xff, size);
    }
    gfs_arena_fini(&arena);
}

TEST(Arena, ClearedMemoryIsZeroedAndCountsAnew)
{
    gfs_arena arena = GFS_ARENA_INIT(150000);
    gfs_arena_clear(&arena);
    for (int round = 0; round < 3; round++) {
        for (size_t size : {100000u, 20000u, 16u}) {
            char *p = static_cast<char *>(gfs_arena_alloc(&arena, size));
            ASSERT_NE(p, nullptr);
            EXPECT_EQ(p[size - 1], 0);
            memset(p, 0xff, size);
        }
        gfs_arena_clear(&arena);
    }
    gfs_arena_fini(&arena);
}

TEST(Arena, NothingIsHandedOutBeyondTheMaximum)
{
    gfs_arena *arena = gfs_arena_new(64);
    EXPECT_NE(gfs_arena_alloc(arena, 48), nullptr);
    EXPECT_EQ(gfs_arena_alloc(arena, 32), nullptr);
    EXPECT_EQ(gfs_arena_alloc(arena, SIZE_MAX), nullptr);
    EXPECT_STREQ(gfs_arena_strdup(arena, "still room"), "still room");
    EXPECT_EQ(gfs_arena_free(arena), nullptr);
}
