#include <gfs/ticket/challenge.h>

#include <cstring>
#include <string>

#include <gtest/gtest.h>

#include <gfs/client/data_proto.h>

namespace
{

uint32_t Magic(const char *text)
{
    uint32_t magic;
    memcpy(&magic, text, sizeof(magic));
    return magic;
}

class Challenge : public testing::Test
{
  protected:
    int Take(uint32_t magic, int16_t status, const std::string &body)
    {
        const gfs_data_header header = {
            magic, GFS_DATA_PING, status, 0, 0, static_cast<uint32_t>(body.size()), {0}};
        std::string wire =
            std::string(reinterpret_cast<const char *>(&header), sizeof(header)) + body;
        return gfs_challenge_take_answer(
            [](void *arg, void *data, size_t len, gfs_err *) {
                auto *rest = static_cast<std::string *>(arg);
                rest->erase(0, rest->copy(static_cast<char *>(data), len));
                return 0;
            },
            &wire, &answer_, &err_);
    }

    gfs_challenge_answer answer_ = {};
    gfs_err err_ = GFS_ERR_INIT;
};

TEST_F(Challenge, TheMagicCarriesTheLevel)
{
    EXPECT_EQ(gfs_challenge_level_of(GFS_DATA_MAGIC), GFS_PROTOCOL_LEVEL);
    EXPECT_EQ(gfs_challenge_level_of(Magic("GFD2")), 1);
    EXPECT_EQ(gfs_challenge_level_of(Magic("GFD9")), 8);
    EXPECT_EQ(gfs_challenge_level_of(Magic("GFD ")), -1);
    EXPECT_EQ(gfs_challenge_level_of(Magic("HTTP")), -1);
}

TEST_F(Challenge, OnlyTheWorkerThatAnsweredThisChallengeIsAccepted)
{
    const gfs_ticket_key key = {3, {1, 2, 3}};
    gfs_challenge challenge;
    uint8_t frame[GFS_CHALLENGE_FRAME_SIZE];
    gfs_data_challenge sent;
    std::string proof(GFS_DATA_PROOF_SIZE, '\0');
    ASSERT_EQ(gfs_proof_new(&key, &challenge.proof), 0);
    ASSERT_EQ(gfs_challenge_make(&challenge, frame, &err_), 0);
    memcpy(&sent, frame + sizeof(gfs_data_header), sizeof(sent));
    gfs_proof_answer(&challenge.proof, sent.nonce, 11, reinterpret_cast<uint8_t *>(proof.data()));

    ASSERT_EQ(Take(GFS_DATA_MAGIC, 0, proof), 0) << err_.text;
    EXPECT_TRUE(gfs_challenge_is_answered_by(&challenge, &answer_, 11));
    EXPECT_FALSE(gfs_challenge_is_answered_by(&challenge, &answer_, 12));
    ASSERT_EQ(gfs_challenge_make(&challenge, frame, &err_), 0);
    EXPECT_FALSE(gfs_challenge_is_answered_by(&challenge, &answer_, 11));
}

TEST_F(Challenge, AnotherLevelAndARefusalAreExplainedAndRetried)
{
    EXPECT_EQ(Take(Magic("GFD2"), 0, ""), GFS_EUNAVAIL);
    EXPECT_EQ(std::string(err_.text), "the worker has protocol level 1, and this process level " +
                                          std::to_string(GFS_PROTOCOL_LEVEL));
    EXPECT_EQ(Take(GFS_DATA_MAGIC, GFS_EUNAUTH, "its reason"), GFS_EUNAVAIL);
    EXPECT_STREQ(err_.text, "the connection is refused: its reason");
}

TEST_F(Challenge, OtherAnswersAreAStrangers)
{
    EXPECT_EQ(Take(Magic("HTTP"), 0, std::string(GFS_DATA_PROOF_SIZE, 'x')), GFS_EPROTO);
    EXPECT_EQ(Take(GFS_DATA_MAGIC, 0, ""), GFS_EPROTO);
    EXPECT_EQ(Take(GFS_DATA_MAGIC, GFS_EUNAVAIL, std::string(GFS_ERR_TEXT_MAX, 'x')), GFS_EPROTO);
}

} // namespace
