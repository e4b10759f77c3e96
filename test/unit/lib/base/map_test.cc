#include <map>
#include <random>
#include <set>
#include <vector>

#include <gtest/gtest.h>

#include <gfs/base/map.h>

namespace
{

struct Entry {
    bool inserted;
    gfs_map_node node;
};

std::set<Entry *> with_key(const gfs_map *map, uint64_t key)
{
    std::set<Entry *> found;

    GFS_MAP_EACH_OF (entry, map, key, Entry, node) {
        EXPECT_TRUE(found.insert(entry).second);
    }
    return found;
}

TEST(Map, agrees_with_the_standard_library_through_random_inserts_and_removals)
{
    std::vector<Entry> entries(3000);
    std::map<uint64_t, std::set<Entry *>> model;
    std::seed_seq seed{1};
    std::mt19937_64 random(seed);
    gfs_map map = {};
    size_t n = 0;

    for (int step = 0; step < 30000; step++) {
        Entry *entry = &entries[random() % entries.size()];
        const uint64_t key = entry->inserted ? entry->node.key : (random() % 1000) << 40;

        if (entry->inserted) {
            gfs_map_remove(&map, &entry->node);
            model[key].erase(entry);
            n--;
        } else {
            gfs_map_insert(&map, &entry->node, key);
            model[key].insert(entry);
            n++;
        }
        entry->inserted = !entry->inserted;
        ASSERT_EQ(with_key(&map, key), model[key]);
        ASSERT_EQ(map.n, n);
    }
    gfs_map_fini(&map);
}

TEST(Map, a_walk_that_removes_entries_visits_each_once)
{
    for (const size_t n : {0U, 1U, 4U, 5U, 16U, 17U, 1000U}) {
        std::vector<Entry> entries(n);
        std::set<Entry *> visited;
        gfs_map map = {};

        for (size_t i = 0; i < n; i++) {
            gfs_map_insert(&map, &entries[i].node, i);
        }
        GFS_MAP_EACH (entry, &map, Entry, node) {
            EXPECT_TRUE(visited.insert(entry).second);
            gfs_map_remove(&map, &entry->node);
        }
        EXPECT_EQ(visited.size(), n);
        EXPECT_EQ(map.n, 0U);
        EXPECT_EQ(gfs_map_find(&map, 0), nullptr);
        gfs_map_fini(&map);
    }
}

TEST(Map, a_scan_misses_no_entry_while_the_map_grows)
{
    std::vector<Entry> entries(20000);
    std::set<uint64_t> visited;
    gfs_map map = {};
    size_t n = 0;

    for (; n < 100; n++) {
        gfs_map_insert(&map, &entries[n].node, n);
    }
    for (uint64_t cursor = 0; cursor < GFS_MAP_SCAN_END;) {
        for (gfs_map_node *at = gfs_map_scan(&map, &cursor); at != nullptr; at = at->next) {
            visited.insert(at->key);
        }
        for (int i = 0; i < 10 && n < entries.size(); i++, n++) {
            gfs_map_insert(&map, &entries[n].node, n);
        }
    }
    for (uint64_t key = 0; key < 100; key++) {
        EXPECT_EQ(visited.count(key), 1U) << key;
    }
    gfs_map_fini(&map);
}

TEST(Map, chains_stay_short_for_keys_with_a_pattern)
{
    for (const unsigned shift : {0U, 12U, 32U, 47U}) {
        std::vector<Entry> entries(50000);
        gfs_map map = {};
        size_t passed = 0;

        for (size_t i = 0; i < entries.size(); i++) {
            gfs_map_insert(&map, &entries[i].node, uint64_t{i} << shift);
        }
        for (const Entry &entry : entries) {
            for (const gfs_map_node *at = entry.node.next; at != nullptr; at = at->next) {
                passed++;
            }
        }
        EXPECT_LT(passed, 2 * entries.size()) << shift;
        gfs_map_fini(&map);
    }
}

} // namespace
