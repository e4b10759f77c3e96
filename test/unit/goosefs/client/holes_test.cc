// A writer's holes, against a bitmap of the blocks that were written.
#include <gtest/gtest.h>

#include <cstdlib>
#include <random>
#include <vector>

#include <gfs/ticket/holes.h>

#include "write/holes.h"

namespace
{

using Bounds = std::vector<uint64_t>;
constexpr uint64_t BLOCK = GFSI_HOLE_BLOCK;

struct File {
    File() = default;
    File(const File &) = delete;
    File &operator=(const File &) = delete;
    ~File()
    {
        gfsi_holes_fini(&holes);
    }
    void Write(uint64_t from, uint64_t to)
    {
        gfsi_holes_fill(&holes, from, to);
        length = std::max(length, to);
    }
    void Truncate(uint64_t to)
    {
        gfsi_holes_truncate(&holes, to);
        length = to;
    }
    void Open(const Bounds &bounds)
    {
        gfsi_holes_fini(&holes);
        gfsi_holes_init(&holes, bounds.data(), bounds.size(), length);
    }
    Bounds All() const
    {
        size_t n = 0;
        uint64_t *bounds = gfsi_holes_dup_bounds(&holes, length, &n);
        Bounds out(bounds, bounds + n);
        free(bounds);
        return out;
    }
    gfsi_holes holes{};
    uint64_t length = 0;
};

Bounds HolesOf(const std::vector<bool> &written, uint64_t length)
{
    Bounds out;
    for (uint64_t at = 0; at < length; at += BLOCK) {
        if (written[at / BLOCK]) {
            continue;
        }
        if (out.empty() || out.back() != at) {
            out.insert(out.end(), {at, at});
        }
        out.back() = std::min(at + BLOCK, length);
    }
    return out;
}

void ExpectHoles(const File &file, const Bounds &want)
{
    uint64_t bytes = 0, offset = 0;
    gfsi_hole hole{};
    ASSERT_EQ(file.All(), want);
    for (size_t i = 0; i < want.size(); i += 2) {
        for (const uint64_t from : {offset, want[i + 1] - 1}) {
            ASSERT_TRUE(gfsi_holes_next(&file.holes, file.length, from, &hole));
            ASSERT_EQ((Bounds{hole.start, hole.end}), (Bounds{want[i], want[i + 1]}));
        }
        bytes += want[i + 1] - want[i];
        offset = want[i + 1];
    }
    EXPECT_FALSE(gfsi_holes_next(&file.holes, file.length, offset, &hole));
    EXPECT_EQ(gfsi_holes_bytes(&file.holes, file.length), bytes);
}

TEST(Holes, AreTheBlocksThatWereNeverWritten)
{
    for (unsigned seed = 0; seed < 200 && !HasFailure(); seed++) {
        SCOPED_TRACE(seed);
        std::mt19937_64 random(seed);
        std::vector<bool> written(80);
        File file;
        const auto place = [&](uint64_t blocks) {
            return random() % blocks * BLOCK + (random() % 2 == 0 ? 0 : random() % BLOCK);
        };
        for (int step = 0; step < 60 && !HasFailure(); step++) {
            const uint64_t at = place(64), end = at + 1 + place(3), what = random() % 10;
            if (what == 0) {
                file.Open(file.All());
            } else if (what <= 2) {
                file.Truncate(at);
                std::fill(written.begin() + static_cast<long>((at + BLOCK - 1) / BLOCK),
                          written.end(), false);
            } else {
                file.Write(at, end);
                std::fill(written.begin() + static_cast<long>(at / BLOCK),
                          written.begin() + static_cast<long>((end + BLOCK - 1) / BLOCK), true);
            }
            ExpectHoles(file, HolesOf(written, file.length));
        }
    }
}

TEST(Holes, AWriteThatFailedBehindTheEndStaysDataWhenTheFileGrows)
{
    File file;
    gfsi_holes_fill(&file.holes, 4 * BLOCK, 5 * BLOCK);
    ExpectHoles(file, {});
    file.Truncate(2 * BLOCK);
    file.Truncate(8 * BLOCK);
    ExpectHoles(file, {0, 8 * BLOCK});

    gfsi_holes_fill(&file.holes, 10 * BLOCK, 11 * BLOCK);
    file.Truncate(12 * BLOCK);
    ExpectHoles(file, {0, 10 * BLOCK, 11 * BLOCK, 12 * BLOCK});
}

TEST(Holes, BeyondTheLimitTheSmallestCountAsData)
{
    File file;
    std::vector<uint64_t> large;
    for (int i = 0; i < 2 * GFS_HOLES_MAX; i++) {
        const uint64_t gap = i % 4 == 3 ? 100 * BLOCK : BLOCK;
        if (gap > BLOCK) {
            large.push_back(file.length);
        }
        file.Write(file.length + gap, file.length + gap + BLOCK);
    }
    file.Truncate(INT64_MAX);

    const Bounds all = file.All();
    EXPECT_EQ(all.size(), size_t{2} * GFS_HOLES_MAX);
    EXPECT_TRUE(gfs_holes_are_valid(all.data(), all.size(), file.length));
    for (const uint64_t start : large) {
        gfsi_hole hole{};
        ASSERT_TRUE(gfsi_holes_next(&file.holes, file.length, start, &hole));
        ASSERT_EQ((Bounds{hole.start, hole.end}), (Bounds{start, start + 100 * BLOCK}));
    }
}

TEST(Holes, NonsenseFromTheMastersMeansNoHoles)
{
    File file;
    file.length = 10 * BLOCK;
    for (const Bounds &bad : {Bounds{BLOCK}, Bounds{2 * BLOCK, BLOCK}, Bounds{0, 11 * BLOCK}}) {
        file.Open(bad);
        ExpectHoles(file, {});
    }
}

} // namespace
