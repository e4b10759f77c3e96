#include <gfs/ticket/range.h>

#include <string>
#include <vector>

#include <gtest/gtest.h>

#include <gfs/base/err.h>
#include <gfs/ticket/change_log.h>

namespace
{

using Bytes = std::vector<uint8_t>;

const gfs_ticket_key KEY = {8, {4, 5, 6}};
const gfs_range_ticket RANGE = {1000, 5000, 77 << 16, 10, 3, 11, 12, 77, 123456};

int Derive(uint32_t n, const gfs_label &label, const std::string &path, Bytes *out)
{
    uint8_t range[GFS_RANGE_TICKET_SIZE];
    gfs_range_ticket_sign(&KEY, &RANGE, range);
    out->resize(GFS_TICKET_MAX);
    const int len =
        gfs_range_ticket_derive(range, sizeof(range), n, &label, path.c_str(), out->data());
    out->resize(len > 0 ? len : 0);
    return len;
}

bool Accepts(const Bytes &bytes, gfs_write_ticket *out)
{
    return gfs_ticket_verify(bytes.data(), bytes.size(), &KEY, 1) == 0 &&
           gfs_write_ticket_read(bytes.data(), bytes.size(), out) == 0;
}

TEST(RangeTicket, gives_a_ticket_for_each_file_of_the_range_and_no_other)
{
    gfs_label given{};
    gfs_write_ticket ticket{};
    Bytes bytes;
    given.mode = 0640;
    given.flags = GFS_LABEL_OWNED | GFS_LABEL_CLOSED | GFS_LABEL_RELEASED;

    ASSERT_GT(Derive(4, given, "/d/f", &bytes), 0);
    ASSERT_TRUE(Accepts(bytes, &ticket));
    EXPECT_EQ(ticket.inode_id, 1004u);
    EXPECT_EQ(ticket.file_id, 5004u);
    EXPECT_STREQ(ticket.path, "/d/f");
    const gfs_label label = gfs_label_decode(ticket.label, GFS_LABEL_SIZE);
    EXPECT_EQ(label.mode, 0640u);
    EXPECT_EQ(label.index, 77u);
    EXPECT_EQ(label.flags, static_cast<uint32_t>(GFS_LABEL_OWNED));

    ASSERT_GT(Derive(9, given, "", &bytes), 0);
    ASSERT_TRUE(Accepts(bytes, &ticket));
    EXPECT_NE(gfs_label_decode(ticket.label, GFS_LABEL_SIZE).flags & GFS_LABEL_LOG, 0u);

    EXPECT_EQ(Derive(10, given, "/d/f", &bytes), GFS_ERANGE);
    EXPECT_EQ(Derive(0, given, std::string(GFS_TICKET_PATH_MAX, 'x'), &bytes), GFS_ERANGE);
}

TEST(RangeTicket, reaches_nothing_outside_the_range_with_a_changed_bit)
{
    Bytes bytes;
    ASSERT_GT(Derive(4, gfs_label{}, "/d/f", &bytes), 0);
    for (size_t bit = 0; bit < bytes.size() * 8; bit++) {
        Bytes forged = bytes;
        gfs_write_ticket ticket{};
        forged[bit / 8] ^= 1 << bit % 8;
        if (!Accepts(forged, &ticket)) {
            continue;
        }
        const gfs_label label = gfs_label_decode(ticket.label, GFS_LABEL_SIZE);
        ASSERT_GE(bit / 8, size_t{GFS_RANGE_TICKET_SIZE});
        ASSERT_LT(ticket.inode_id - 1000, 9u) << "bit " << bit;
        ASSERT_EQ(ticket.file_id - 5000, ticket.inode_id - 1000);
        ASSERT_EQ(label.flags & ~static_cast<uint32_t>(GFS_LABEL_OWNED), 0u);
        ASSERT_EQ(label.index, 77u);
    }
}

TEST(RangeTicket, that_is_cut_is_refused)
{
    Bytes bytes;
    gfs_write_ticket ticket{};
    ASSERT_GT(Derive(4, gfs_label{}, "/d/f", &bytes), 0);
    for (auto end = bytes.begin(); end != bytes.end(); ++end) {
        ASSERT_FALSE(Accepts(Bytes(bytes.begin(), end), &ticket));
    }
}

void Append(Bytes *log, const std::string &body)
{
    const size_t at = log->size();
    log->resize(at + GFS_CHANGE_LOG_HEAD);
    log->insert(log->end(), body.begin(), body.end());
    gfs_change_log_seal(log->data() + at, body.size());
}

std::vector<std::string> Records(const Bytes &log)
{
    std::vector<std::string> out;
    const uint8_t *body = nullptr;
    size_t len = 0;
    size_t at = 0;
    while (gfs_change_log_next(log.data(), log.size(), &at, &body, &len)) {
        out.emplace_back(body, body + len);
    }
    return out;
}

TEST(ChangeLog, ends_before_a_record_that_is_cut_or_damaged)
{
    Bytes log;
    Append(&log, "first");
    const size_t first = log.size();
    Append(&log, "second");
    ASSERT_EQ(Records(log), (std::vector<std::string>{"first", "second"}));

    for (size_t at = first; at < log.size(); at++) {
        Bytes damaged = log;
        damaged[at] ^= 0x40;
        EXPECT_EQ(Records(damaged), std::vector<std::string>{"first"}) << at;
        damaged.resize(at);
        EXPECT_EQ(Records(damaged), std::vector<std::string>{"first"}) << at;
    }
}

TEST(ChangeLog, has_no_records_in_a_hole)
{
    EXPECT_TRUE(Records(Bytes(64, 0)).empty());
}

} // namespace
