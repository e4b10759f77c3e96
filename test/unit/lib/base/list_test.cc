#include <gfs/base/list.h>

#include <random>
#include <string>
#include <vector>

#include <gtest/gtest.h>

namespace
{
using Items = std::vector<std::string>;

Items Split(const char *list)
{
    Items items;
    for (char item[64]; gfs_list_item(list, items.size(), item, sizeof(item)) == 0;) {
        items.emplace_back(item);
    }
    return items;
}

TEST(List, OnlyACommaIsEscaped)
{
    char small[3];
    EXPECT_EQ(Split("/a, /b c\t,,/d\\,e,/f\\g\\"), (Items{"/a", "/b c", "", "/d,e", "/f\\g\\"}));
    EXPECT_EQ(gfs_list_item("ab,abc", 0, small, sizeof(small)), 0);
    EXPECT_EQ(gfs_list_item("ab,abc", 1, small, sizeof(small)), GFS_ERANGE);
    EXPECT_EQ(gfs_list_item("ab,abc", 2, small, sizeof(small)), GFS_ENOENT);
}

TEST(List, AppendedItemsComeBack)
{
    for (unsigned seed = 1; seed <= 500; seed++) {
        std::mt19937 random(seed);
        Items items(1 + random() % 4, "/");
        gfs_buf list;
        gfs_buf_init(&list, 1024);
        for (std::string &item : items) {
            for (size_t n = random() % 6; n > 0; n--) {
                item += ",\\/a"[random() % 4];
            }
            gfs_list_append(&list, item.c_str());
        }
        EXPECT_EQ(Split(gfs_buf_str(&list)), items) << gfs_buf_str(&list);
        gfs_buf_fini(&list);
    }
}
} // namespace
