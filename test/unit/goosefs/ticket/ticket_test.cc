#include <gfs/ticket/label.h>
#include <gfs/ticket/ticket.h>

#include <cstring>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include <gfs/base/err.h>

namespace
{

const gfs_ticket_key OLD = {7, {1, 2, 3}};
const gfs_ticket_key NOW = {8, {4, 5, 6}};
const gfs_ticket FILE_A = {1001, 0xabcdef, 5000, 3, true, false, "dir/a.bin", "\"etag\"", true};

std::vector<uint8_t> Sign(const gfs_ticket_key &key, const gfs_ticket &ticket)
{
    std::vector<uint8_t> out(GFS_TICKET_MAX);
    int n = gfs_ticket_sign(&key, &ticket, out.data(), out.size());
    EXPECT_GT(n, 0);
    out.resize(n > 0 ? n : 0);
    return out;
}

int Check(const std::vector<uint8_t> &blob, gfs_ticket *out = nullptr)
{
    static gfs_ticket ignored;
    const gfs_ticket_key keys[] = {NOW, OLD};
    return gfs_ticket_check(blob.data(), blob.size(), keys, 2, out != nullptr ? out : &ignored);
}

TEST(Ticket, says_what_was_signed)
{
    for (const gfs_ticket_key &key : {OLD, NOW}) {
        std::vector<uint8_t> blob = Sign(key, FILE_A);
        gfs_ticket got{};
        ASSERT_EQ(Check(blob, &got), 0);
        EXPECT_EQ(got.inode_id, 1001u);
        EXPECT_EQ(got.version_id, 0xabcdefu);
        EXPECT_EQ(got.length, 5000u);
        EXPECT_EQ(got.mount_id, 3u);
        EXPECT_TRUE(got.exact);
        EXPECT_TRUE(got.warm);
        EXPECT_STREQ(got.path, "dir/a.bin");
        EXPECT_STREQ(got.version, "\"etag\"");
    }
}

TEST(Ticket, with_one_changed_bit_is_refused)
{
    const std::vector<uint8_t> blob = Sign(NOW, FILE_A);
    for (size_t i = 0; i < blob.size() * 8; i++) {
        std::vector<uint8_t> forged = blob;
        forged[i / 8] ^= 1 << i % 8;
        ASSERT_LT(Check(forged), 0) << "bit " << i;
    }
}

TEST(Ticket, that_is_cut_or_longer_is_refused)
{
    std::vector<uint8_t> blob = Sign(NOW, FILE_A);
    for (size_t n = 0; n < blob.size(); n++) {
        ASSERT_EQ(Check(std::vector<uint8_t>(blob.begin(), blob.begin() + n)), GFS_EPROTO);
    }
    blob.push_back(0);
    EXPECT_EQ(Check(blob), GFS_EPROTO);
}

TEST(Ticket, of_another_cluster_or_of_an_old_key_is_refused)
{
    EXPECT_EQ(Check(Sign({8, {9, 9, 9}}, FILE_A)), GFS_EUNAUTH);
    EXPECT_EQ(Check(Sign({6, {1, 2, 3}}, FILE_A)), GFS_EUNAUTH);
}

TEST(Ticket, of_a_key_that_has_not_come_yet_is_for_later)
{
    EXPECT_EQ(Check(Sign({9, {7}}, FILE_A)), GFS_EUNAVAIL);
    gfs_ticket out{};
    std::vector<uint8_t> blob = Sign(NOW, FILE_A);
    EXPECT_EQ(gfs_ticket_check(blob.data(), blob.size(), nullptr, 0, &out), GFS_EUNAVAIL);
}

TEST(Ticket, has_room_for_the_longest_texts_and_no_more)
{
    std::string path(GFS_TICKET_PATH_MAX - 1, 'p');
    std::string version(GFS_TICKET_VERSION_MAX - 1, 'v');
    gfs_ticket ticket = FILE_A;
    ticket.path = path.c_str();
    ticket.version = version.c_str();
    EXPECT_EQ(Check(Sign(NOW, ticket)), 0);

    uint8_t out[GFS_TICKET_MAX];
    path += 'p';
    ticket.path = path.c_str();
    EXPECT_EQ(gfs_ticket_sign(&NOW, &ticket, out, sizeof(out)), GFS_ERANGE);
    EXPECT_EQ(gfs_ticket_sign(&NOW, &FILE_A, out, 90), GFS_ERANGE);
}

const gfs_write_ticket WRITTEN = {1001, 77, 3, 1 << 20, 5, "dir/new.bin", nullptr};

std::vector<uint8_t> SignWrite(const gfs_ticket_key &key, const gfs_write_ticket &ticket)
{
    std::vector<uint8_t> out(GFS_TICKET_MAX);
    int n = gfs_write_ticket_sign(&key, &ticket, out.data(), out.size());
    EXPECT_GT(n, 0);
    out.resize(n > 0 ? n : 0);
    return out;
}

int Verify(const std::vector<uint8_t> &blob)
{
    const gfs_ticket_key keys[] = {NOW, OLD};
    return gfs_ticket_verify(blob.data(), blob.size(), keys, 2);
}

TEST(WriteTicket, carries_a_label_under_its_signature)
{
    const gfs_label label = {1, 2, 3, 4, 5, 6, 7, -8, 9, 10, 11, 12, 13, 0};
    uint8_t encoded[GFS_LABEL_SIZE], again[GFS_LABEL_SIZE];
    gfs_write_ticket ticket = WRITTEN;

    gfs_label_encode(&label, encoded);
    EXPECT_EQ(encoded[8], 2) << "the layout is on workers' disks";
    EXPECT_EQ(encoded[80], 13);
    ticket.label = encoded;
    std::vector<uint8_t> blob = SignWrite(NOW, ticket);
    ASSERT_EQ(Verify(blob), 0);
    ASSERT_EQ(gfs_write_ticket_read(blob.data(), blob.size(), &ticket), 0);
    const gfs_label got = gfs_label_decode(ticket.label, GFS_LABEL_SIZE);
    gfs_label_encode(&got, again);
    EXPECT_EQ(std::vector<uint8_t>(again, again + GFS_LABEL_SIZE),
              std::vector<uint8_t>(encoded, encoded + GFS_LABEL_SIZE));
    blob[static_cast<size_t>(ticket.label - blob.data())] ^= 1;
    EXPECT_EQ(Verify(blob), GFS_EUNAUTH);
}

TEST(WriteTicket, says_what_was_signed)
{
    std::vector<uint8_t> blob = SignWrite(NOW, WRITTEN);
    gfs_write_ticket got{};

    ASSERT_EQ(Verify(blob), 0);
    ASSERT_EQ(gfs_write_ticket_read(blob.data(), blob.size(), &got), 0);
    EXPECT_EQ(got.inode_id, 1001u);
    EXPECT_EQ(got.file_id, 77u);
    EXPECT_EQ(got.session, 3u);
    EXPECT_EQ(got.length_max, 1u << 20);
    EXPECT_EQ(got.mount_id, 5u);
    EXPECT_STREQ(got.path, "dir/new.bin");
}

TEST(WriteTicket, that_is_changed_cut_or_longer_is_refused)
{
    std::vector<uint8_t> blob = SignWrite(NOW, WRITTEN);

    for (size_t i = 0; i < blob.size() * 8; i++) {
        std::vector<uint8_t> forged = blob;
        forged[i / 8] ^= 1 << i % 8;
        ASSERT_LT(Verify(forged), 0) << "bit " << i;
    }
    for (size_t n = 0; n < blob.size(); n++) {
        ASSERT_EQ(Verify(std::vector<uint8_t>(blob.begin(), blob.begin() + n)), GFS_EPROTO);
    }
    blob.push_back(0);
    EXPECT_EQ(Verify(blob), GFS_EPROTO);
    EXPECT_EQ(Verify(SignWrite({6, {1, 2, 3}}, WRITTEN)), GFS_EUNAUTH);
    EXPECT_EQ(Verify(SignWrite({9, {7}}, WRITTEN)), GFS_EUNAVAIL);
}

TEST(WriteTicket, does_not_pass_for_a_read_ticket)
{
    std::vector<uint8_t> read = Sign(NOW, FILE_A);
    gfs_write_ticket got{};

    EXPECT_EQ(Check(SignWrite(NOW, WRITTEN)), GFS_EPROTO);
    EXPECT_EQ(Verify(read), 0);
    EXPECT_EQ(gfs_write_ticket_read(read.data(), read.size(), &got), GFS_EPROTO);
}

// A worker of before must go on to accept the tickets of newer masters.
TEST(Ticket, keeps_its_bytes)
{
    static const uint8_t BEGIN[] = {'G', 'F', 'T', '1', 3, 0, 0, 0,    8,
                                    0,   0,   0,   0,   0, 0, 0, 0xe9, 3};
    std::vector<uint8_t> blob = Sign(NOW, FILE_A);

    EXPECT_EQ(blob.size(), 48u + 10 + 7 + 32);
    EXPECT_EQ(memcmp(blob.data(), BEGIN, sizeof(BEGIN)), 0);
}

} // namespace
