// The rules of a load, with files that a test lets come and go.
extern "C" {
#include "registry/load_priv.h"
}

#include <gtest/gtest.h>

#include <string>

namespace
{

constexpr uint64_t kMiB = 1 << 20;

class Load : public ::testing::Test
{
  protected:
    void SetUp() override
    {
        gfsi_load_begin(&load_, 1);
    }
    gfsi_load_step Next()
    {
        return gfsi_load_next(&load_, now_ms_, &cluster_);
    }
    // Lists and counts some files of 1 MiB each.
    void Count(uint64_t files, unsigned copies = 1)
    {
        ASSERT_EQ(Next(), GFSI_LOAD_LIST);
        gfsi_load_listed(&load_, now_ms_, 0, "");
        ASSERT_EQ(Next(), GFSI_LOAD_COUNT);
        for (uint64_t i = 0; i < files; i++) {
            gfsi_load_count(&load_, kMiB, copies);
        }
        gfsi_load_counted(&load_, &cluster_);
    }
    // Gives out one pass of files: the first ones are there, the next ones are fetched, the rest fails.
    void Pass(uint64_t there, uint64_t fetched, uint64_t failed, bool last = true)
    {
        ASSERT_EQ(Next(), GFSI_LOAD_GIVE);
        for (uint64_t i = 0; i < there + fetched + failed; i++) {
            const bool lacks = i >= there;
            const int rc = i < there + fetched ? 0 : GFS_EUNAVAIL;

            gfsi_load_file_begins(&load_, kMiB, last);
            gfsi_load_part_begins(&load_);
            gfsi_load_part_ends(&load_, kMiB, lacks, rc);
            gfsi_load_file_ends(&load_, 100 + i, last, lacks, rc, "the origin said no");
        }
        gfsi_load_walked(&load_);
    }
    // Until it wants the next pass, or has ended.
    gfsi_load_step Wait()
    {
        gfsi_load_step step = Next();

        for (int i = 0; i < 100 && step == GFSI_LOAD_WAIT; i++) {
            now_ms_ += 1000;
            step = Next();
        }
        return step;
    }

    gfsi_load load_ = {};
    gfsi_load_cluster cluster_ = {3, 100 * kMiB, 7, true};
    int64_t now_ms_ = 1000;
};

} // namespace

TEST_F(Load, it_is_complete_when_a_round_finds_everything)
{
    Count(10);
    Pass(0, 10, 0);
    EXPECT_EQ(load_.best.files_done, 10u);
    ASSERT_EQ(Next(), GFSI_LOAD_GIVE) << "what was fetched has to be seen";
    Pass(10, 0, 0);
    EXPECT_EQ(Next(), GFSI_LOAD_END);
    EXPECT_EQ(load_.state, GOOSEFS__V1__LOAD_STATE__LOAD_COMPLETE);
    EXPECT_EQ(load_.total.bytes, 10 * kMiB);
    EXPECT_EQ(load_.best.bytes_done, 10 * kMiB);
}

TEST_F(Load, it_waits_for_an_upload_however_many_rounds_that_takes)
{
    Count(3);
    for (int round = 0; round < 20; round++) {
        ASSERT_EQ(Wait(), GFSI_LOAD_GIVE) << load_.why;
        gfsi_load_file_awaits_upload(&load_);
        Pass(2, 0, 0);
        ASSERT_EQ(Next(), GFSI_LOAD_WAIT);
        EXPECT_STREQ(load_.why, "waits for the upload of 1 written files");
    }
    ASSERT_EQ(Wait(), GFSI_LOAD_GIVE);
    Pass(2, 1, 0);
    Pass(3, 0, 0);
    EXPECT_EQ(Next(), GFSI_LOAD_END);
    EXPECT_EQ(load_.state, GOOSEFS__V1__LOAD_STATE__LOAD_COMPLETE);
}

TEST_F(Load, uploads_between_its_rounds_do_not_pass_for_evictions)
{
    Count(10);
    for (uint64_t uploaded = 1; uploaded <= 10; uploaded++) {
        ASSERT_EQ(Next(), GFSI_LOAD_GIVE) << load_.why;
        for (uint64_t i = uploaded; i < 10; i++) {
            gfsi_load_file_needs_no_part(&load_, kMiB);
        }
        Pass(uploaded - 1, 1, 0);
    }
    Pass(10, 0, 0);
    EXPECT_EQ(Next(), GFSI_LOAD_END);
    EXPECT_EQ(load_.state, GOOSEFS__V1__LOAD_STATE__LOAD_COMPLETE);
}

TEST_F(Load, it_waits_for_parts_that_workers_have)
{
    Count(1);
    ASSERT_EQ(Next(), GFSI_LOAD_GIVE);
    gfsi_load_file_begins(&load_, kMiB, true);
    gfsi_load_part_begins(&load_);
    gfsi_load_walked(&load_);
    EXPECT_EQ(Next(), GFSI_LOAD_WAIT);
    gfsi_load_part_ends(&load_, kMiB, false, 0);
    gfsi_load_file_ends(&load_, 1, true, false, 0, "");
    EXPECT_EQ(Next(), GFSI_LOAD_END);
}

TEST_F(Load, one_that_is_larger_than_the_caches_fails_before_it_begins)
{
    Count(101);
    EXPECT_EQ(Next(), GFSI_LOAD_END);
    EXPECT_EQ(load_.state, GOOSEFS__V1__LOAD_STATE__LOAD_FAILED);
    EXPECT_NE(std::string(load_.why).find("105906176 and 104857600 bytes"), std::string::npos)
        << load_.why;
    EXPECT_EQ(load_.round, 0u);
}

TEST_F(Load, copies_count_for_the_room_that_it_takes)
{
    gfsi_load_begin(&load_, 2);
    Count(51, 2);
    EXPECT_EQ(Next(), GFSI_LOAD_END);
    EXPECT_EQ(load_.total.bytes, 102 * kMiB);
}

TEST_F(Load, a_new_leader_waits_for_the_workers_before_it_says_no)
{
    cluster_ = {0, 0, 0, false};
    Count(10);
    EXPECT_EQ(Next(), GFSI_LOAD_WAIT);
    cluster_ = {1, 100 * kMiB, 1, false};
    EXPECT_EQ(Next(), GFSI_LOAD_GIVE);
}

TEST_F(Load, more_copies_than_workers_wait_until_all_workers_have_reported)
{
    cluster_.settled = false;
    gfsi_load_begin(&load_, 4);
    Count(1, 3);
    EXPECT_EQ(Next(), GFSI_LOAD_WAIT);
    cluster_.settled = true;
    EXPECT_EQ(Next(), GFSI_LOAD_GIVE);
}

TEST_F(Load, without_workers_it_fails)
{
    cluster_ = {0, 0, 0, true};
    Count(0);
    EXPECT_EQ(Next(), GFSI_LOAD_END);
    EXPECT_STREQ(load_.why, "1 copies are wanted, workers: 0");
}

TEST_F(Load, a_file_without_its_home_copy_is_missing_though_it_has_the_others)
{
    gfsi_load_begin(&load_, 2);
    Count(5, 2);
    while (Wait() == GFSI_LOAD_GIVE) {
        Pass(4, 0, 1, false);
        Pass(5, 0, 0);
    }
    EXPECT_EQ(load_.state, GOOSEFS__V1__LOAD_STATE__LOAD_FAILED);
    EXPECT_EQ(load_.best.files_done, 4u);
}

TEST_F(Load, further_copies_have_a_second_pass)
{
    gfsi_load_begin(&load_, 2);
    Count(5, 2);
    Pass(0, 5, 0, false);
    EXPECT_EQ(load_.best.files_done, 0u) << "with one copy no file is done";
    EXPECT_EQ(load_.best.bytes_done, 5 * kMiB);
    Pass(0, 5, 0);
    EXPECT_EQ(load_.pass, 1u);
    EXPECT_EQ(load_.best.files_done, 5u);
    Pass(5, 0, 0, false);
    Pass(5, 0, 0);
    EXPECT_EQ(Next(), GFSI_LOAD_END);
    EXPECT_EQ(load_.state, GOOSEFS__V1__LOAD_STATE__LOAD_COMPLETE);
}

TEST_F(Load, what_fails_is_tried_again_after_a_pause)
{
    Count(10);
    Pass(0, 9, 1);
    EXPECT_EQ(Next(), GFSI_LOAD_WAIT);
    EXPECT_NE(std::string(load_.why).find("the origin said no"), std::string::npos);
    ASSERT_EQ(Wait(), GFSI_LOAD_GIVE);
    Pass(9, 1, 0);
    Pass(10, 0, 0);
    EXPECT_EQ(Next(), GFSI_LOAD_END);
    EXPECT_EQ(load_.state, GOOSEFS__V1__LOAD_STATE__LOAD_COMPLETE);
    EXPECT_EQ(load_.n_missing, 0u);
}

TEST_F(Load, what_never_comes_is_told_with_the_reason)
{
    Count(10);
    Pass(0, 7, 3);
    for (int round = 0; round < 20 && Wait() == GFSI_LOAD_GIVE; round++) {
        Pass(7, 0, 3);
    }
    EXPECT_EQ(load_.state, GOOSEFS__V1__LOAD_STATE__LOAD_FAILED);
    EXPECT_EQ(load_.total.files - load_.best.files_done, 3u);
    ASSERT_EQ(load_.n_missing, 3u);
    EXPECT_EQ(load_.missing[0].inode_id, 107u);
    EXPECT_STREQ(load_.missing[0].why, "the origin said no");
}

TEST_F(Load, a_dead_origin_is_not_asked_for_every_file)
{
    Count(90);
    for (int i = 0; i < 1000; i++) {
        gfsi_load_part_begins(&load_);
        EXPECT_FALSE(gfsi_load_is_hopeless(&load_));
        gfsi_load_part_ends(&load_, kMiB, true, GFS_EUNAVAIL);
    }
    EXPECT_TRUE(gfsi_load_is_hopeless(&load_));
}

TEST_F(Load, a_round_that_was_hopeless_for_a_while_has_not_seen_all_files)
{
    Count(90);
    do {
        for (int i = 0; i <= 1000; i++) {
            gfsi_load_part_begins(&load_);
            gfsi_load_part_ends(&load_, kMiB, false, i < 1000 ? GFS_EUNAVAIL : 0);
        }
        gfsi_load_walked(&load_);
    } while (Wait() == GFSI_LOAD_GIVE);
    EXPECT_EQ(load_.state, GOOSEFS__V1__LOAD_STATE__LOAD_FAILED);
    EXPECT_FALSE(gfsi_load_has_seen_all(&load_)) << "or the skipped files would lose their pins";
}

TEST_F(Load, a_worker_that_is_lost_costs_a_round_and_not_the_load)
{
    Count(9);
    Pass(0, 9, 0);
    for (int i = 0; i < 10; i++) { // it comes and goes
        cluster_.who++;
        ASSERT_EQ(Wait(), GFSI_LOAD_GIVE) << load_.why;
        Pass(6, 3, 0);
    }
    ASSERT_EQ(Wait(), GFSI_LOAD_GIVE);
    Pass(9, 0, 0);
    EXPECT_EQ(Next(), GFSI_LOAD_END);
    EXPECT_EQ(load_.state, GOOSEFS__V1__LOAD_STATE__LOAD_COMPLETE);
}

TEST_F(Load, a_round_with_other_workers_proves_nothing)
{
    Count(9);
    ASSERT_EQ(Next(), GFSI_LOAD_GIVE);
    cluster_.who++;
    Pass(9, 0, 0);
    EXPECT_EQ(Next(), GFSI_LOAD_GIVE);
}

TEST_F(Load, it_tells_when_it_evicts_its_own_files)
{
    Count(90);
    Pass(0, 90, 0);
    for (int round = 0; round < 20 && Wait() == GFSI_LOAD_GIVE; round++) {
        Pass(0, 90, 0); // each one has taken the place of the next
    }
    EXPECT_EQ(load_.state, GOOSEFS__V1__LOAD_STATE__LOAD_FAILED);
    EXPECT_NE(std::string(load_.why).find("does not stay"), std::string::npos) << load_.why;
    EXPECT_LE(load_.round, 3u) << "the origin is not asked for everything again and again";
    EXPECT_EQ(load_.best.files_done, 0u);
}

TEST_F(Load, files_that_were_removed_are_not_missing)
{
    Count(10);
    Pass(0, 8, 0);
    Pass(8, 0, 0);
    EXPECT_EQ(Next(), GFSI_LOAD_END);
    EXPECT_EQ(load_.state, GOOSEFS__V1__LOAD_STATE__LOAD_COMPLETE);
    EXPECT_EQ(load_.total.files, 8u);
}

TEST_F(Load, a_path_that_is_not_there_ends_it_and_an_origin_that_is_away_does_not)
{
    gfsi_load_listed(&load_, now_ms_, GFS_EUNAVAIL, "no route");
    EXPECT_EQ(Next(), GFSI_LOAD_WAIT);
    EXPECT_EQ(Wait(), GFSI_LOAD_LIST);
    gfsi_load_listed(&load_, now_ms_, GFS_ENOENT, "path /x does not exist");
    EXPECT_EQ(Next(), GFSI_LOAD_END);
    EXPECT_STREQ(load_.why, "path /x does not exist");
}

TEST_F(Load, nothing_is_complete_at_once)
{
    Count(0);
    ASSERT_EQ(Next(), GFSI_LOAD_GIVE);
    gfsi_load_walked(&load_);
    EXPECT_EQ(Next(), GFSI_LOAD_END);
    EXPECT_EQ(load_.state, GOOSEFS__V1__LOAD_STATE__LOAD_COMPLETE);
}
