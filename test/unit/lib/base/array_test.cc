#include <gfs/base/array.h>

#include <cstdint>
#include <cstdlib>
#include <vector>

#include <gtest/gtest.h>

TEST(Array, keeps_its_items_and_grows_seldom)
{
    uint64_t *items = nullptr;
    size_t capacity = 0;
    int growths = 0;

    for (size_t n = 0; n < 100000; n++) {
        const size_t before = capacity;

        ASSERT_TRUE(GFS_ARRAY_RESERVE(items, n, capacity));
        ASSERT_GT(capacity, n);
        growths += capacity != before ? 1 : 0;
        items[n] = 3 * n;
    }
    for (size_t n = 0; n < 100000; n++) {
        ASSERT_EQ(items[n], 3 * n);
    }
    EXPECT_LE(growths, 17);
    free(items);
}

TEST(Array, sorts_numbers_whose_difference_fits_no_int)
{
    std::vector<uint64_t> numbers = {UINT64_MAX, UINT64_C(1) << 32, 0, 1, 1};

    qsort(numbers.data(), numbers.size(), sizeof(numbers[0]), gfs_array_compare_u64);
    EXPECT_EQ(numbers, (std::vector<uint64_t>{0, 1, 1, UINT64_C(1) << 32, UINT64_MAX}));
}
