// A new version starts with the bytes of the former one: nothing is copied, and neither version is harmed.
#include <map>

#include "../written_versions.h"

namespace
{

const std::string kStale = gfs_err_name(GFS_ESTALE);

class WrittenInherit : public WrittenVersions
{
  protected:
    void SetUp() override
    {
        WrittenVersions::SetUp();
        tiers_[0].quota = 4 << 20;
        Open();
        first_ = Noise(3 << 20); // two copies do not fit
        ASSERT_EQ(0, Write({1}, 0, first_, true)) << err_.text;
        ASSERT_EQ(0, End({1}));
    }

    std::string first_;
};

TEST_F(WrittenInherit, an_append_takes_no_room_for_the_former_bytes)
{
    const uint64_t before = Used();

    ASSERT_EQ(0, Inherit(2, 1, first_.size())) << err_.text;
    ASSERT_EQ(0, Write({2}, first_.size(), "more")) << err_.text;
    EXPECT_TRUE(Content(2) == first_ + "more");
    EXPECT_TRUE(Content(1) == first_);
    EXPECT_EQ(1u, FilesIn("/written/").size());
    EXPECT_LE(Used(), before + 4 * kBlock);

    gfsi_worker_written_drop(All(), {2, kInode});
    EXPECT_EQ(kStale, Content(1));
    EXPECT_TRUE(Eventually([&] { return Used() == 0; }));
}

TEST_F(WrittenInherit, a_late_request_to_create_a_delegations_log_does_not_empty_it)
{
    const Ticket log = {9, GFS_LABEL_LOG | GFS_LABEL_RELEASED};

    ASSERT_EQ(0, Truncate(log, 0, true)) << err_.text;
    ASSERT_EQ(0, Write(log, 0, "record")) << err_.text;
    ASSERT_EQ(0, Truncate(log, 0, true)) << err_.text;
    EXPECT_EQ("record", Content(9));
}

TEST_F(WrittenInherit, two_inodes_with_one_writer_number_have_a_file_each)
{
    const gfs_write_ticket later = {kInode + 1, 1, 1, INT64_MAX, 1, "/g", nullptr};
    gfsi_worker_written_entry entry = {};
    File *file = nullptr;

    EXPECT_EQ(GFS_ESTALE, gfsi_worker_written_get(All(), &later, false, &file, &err_));
    ASSERT_EQ(0, gfsi_worker_written_get(All(), &later, true, &file, &err_)) << err_.text;
    EXPECT_EQ(0, gfsi_worker_written_write(file, &later, 0, "new", 3, &err_)) << err_.text;
    gfsi_worker_written_unref(file);

    Close();
    Open();
    ASSERT_EQ(0, gfsi_worker_written_describe(All(), {1, kInode + 1}, &entry));
    EXPECT_EQ(3U, entry.length);
    gfsi_worker_written_drop(All(), {1, kInode + 2});
    EXPECT_EQ(2U, FilesIn("/written/").size());
    gfsi_worker_written_drop(All(), {1, kInode + 1});
    EXPECT_EQ(1U, FilesIn("/written/").size());
    EXPECT_TRUE(Content(1) == first_);
}

TEST_F(WrittenInherit, only_the_named_base_with_the_named_length_is_inherited)
{
    EXPECT_EQ(GFS_ESTALE, Inherit(2, 9, first_.size()));
    EXPECT_EQ(GFS_ESTALE, Inherit(2, 1, first_.size() - 1));
    EXPECT_EQ(kStale, Content(2));
    gfsi_worker_written_flag(All(), {1, kInode}, GFS_LABEL_ORPHAN);
    EXPECT_EQ(GFS_ESTALE, Inherit(2, 1, first_.size()));
}

// After ESTALE the client would settle for another holder's copy, even one in doubt.
TEST_F(WrittenInherit, a_holder_without_descriptors_does_not_deny_having_the_base)
{
    Close();
    Open();
    EXPECT_EQ(GFS_EBUSY, WithoutDescriptors([&] { return Inherit(2, 1, first_.size()); }));
    ASSERT_EQ(0, Inherit(2, 1, first_.size())) << err_.text;
    EXPECT_TRUE(Content(2) == first_);
}

TEST_F(WrittenInherit, a_discarded_orphan_stays_while_the_journal_needs_its_former_version)
{
    ASSERT_EQ(0, Inherit(2, 1, first_.size()));
    ASSERT_EQ(0, Write({2}, first_.size(), "more"));
    gfsi_worker_written_flag(All(), {2, kInode}, GFS_LABEL_ORPHAN);
    gfsi_worker_written_drop(All(), {2, kInode});
    EXPECT_TRUE(Content(1) == first_);

    gfsi_worker_written_flag(All(), {1, kInode}, GFS_LABEL_RELEASED);
    gfsi_worker_written_drop(All(), {2, kInode});
    EXPECT_EQ(kStale, Content(2));
    EXPECT_TRUE(Eventually([&] { return Used() == 0; }));
}

TEST_F(WrittenInherit, the_base_is_unchanged_until_the_journal_names_the_new_file)
{
    ASSERT_EQ(0, Inherit(2, 1, first_.size()));
    EXPECT_EQ(0, Inherit(2, 1, first_.size())) << "a repeat";
    EXPECT_EQ(GFS_EBUSY, Write({2, 0}, 0, "early"));
    EXPECT_EQ(GFS_EPRECONDITION, Write({2, GFS_LABEL_INHERITS}, 0, "early"));
    gfsi_worker_written_drop(All(), {2, kInode});
    Restart();
    EXPECT_TRUE(Content(1) == first_);
}

TEST_F(WrittenInherit, a_close_that_comes_after_a_reader_keeps_the_inherited_bytes)
{
    const uint64_t session = GFSI_WRITTEN_COPY + 1;

    ASSERT_EQ(0, Truncate({2, GFS_LABEL_INHERITS, session, first_.size(), 1}, first_.size(), true));
    ASSERT_EQ(0, With({2, 0, 0, first_.size()}, false, [](File *file, auto *ticket) {
                  gfsi_worker_written_seal(file, ticket);
                  return 0;
              }));
    ASSERT_EQ(0, End({2, GFS_LABEL_CURRENT, session, INT64_MAX, 0, 2})) << err_.text;
    Restart();
    EXPECT_TRUE(Content(2) == first_);
}

TEST_F(WrittenInherit, a_writer_waits_for_the_room_of_an_uploaded_file_that_is_being_read)
{
    const std::string next = Noise(2 << 20);

    ASSERT_EQ(0, Upload(1, first_.size(), 55)) << err_.text;
    gfsi_worker_written_keep(All(), {1, kInode});
    ASSERT_EQ(0, With({1, 0, 0}, false, [&](File *, auto *) { // pins the file, as a read does
                  EXPECT_EQ(GFS_EBUSY, Write({9}, 0, next, true));
                  EXPECT_NE(nullptr, strstr(err_.text, "being read")) << err_.text;
                  return 0;
              }));
    EXPECT_EQ(0, Write({9}, 0, next, true)) << err_.text;
}

TEST_F(WrittenInherit, a_writer_waits_for_the_room_of_an_evicted_file_that_a_client_has_open)
{
    const std::string next = Noise(2 << 20);
    gfsi_worker_target version = Target(kInode, first_.size(), 0, 4096);
    Pending pending;
    int fd = -1;

    ASSERT_EQ(0, Upload(1, first_.size(), 55)) << err_.text;
    gfsi_worker_written_keep(All(), {1, kInode});
    version.version_id = 55;
    ASSERT_EQ(
        1, gfsi_worker_store_read(store_, &version, Pending::Done, &pending, &pending.read, &err_));
    ASSERT_EQ(0, gfsi_worker_read_hand_out(pending.read, &fd));
    pending.read = gfsi_worker_read_free(pending.read);

    EXPECT_EQ(GFS_EBUSY, Write({9}, 0, next, true));
    EXPECT_NE(nullptr, strstr(err_.text, "being read")) << err_.text;
    close(fd);
    EXPECT_TRUE(Eventually([&] { return Write({9}, 0, next, true) == 0; })) << err_.text;
}

TEST_F(WrittenInherit, a_late_inherit_request_cuts_nothing)
{
    ASSERT_EQ(0, Inherit(2, 1, first_.size()));
    ASSERT_EQ(0, Write({2}, first_.size(), "more"));
    EXPECT_EQ(GFS_EPRECONDITION, Inherit(2, 1, first_.size()));
    EXPECT_TRUE(Content(2) == first_ + "more");
}

TEST_F(WrittenInherit, a_writer_that_missed_the_answer_can_copy_instead)
{
    ASSERT_EQ(0, Inherit(2, 1, first_.size()));
    ASSERT_EQ(0, Write({2, 0}, 0, "copy", true)) << err_.text;
    EXPECT_EQ("copy", Content(2));
    EXPECT_TRUE(Content(1) == first_);
}

TEST_F(WrittenInherit, a_lent_base_outlives_its_drop_and_a_restart)
{
    ASSERT_EQ(0, Inherit(2, 1, first_.size()));
    gfsi_worker_written_drop(All(), {1, kInode});
    Restart();
    gfsi_worker_written_drop(All(), {1, kInode});
    EXPECT_TRUE(Content(2) == first_);

    gfs_label label = {};

    label.flags = GFS_LABEL_CURRENT;
    gfsi_worker_written_label(All(), {2, kInode}, &label, "/f");
    gfsi_worker_written_drop(All(), {1, kInode});
    EXPECT_EQ(kStale, Content(1));
    Restart();
    EXPECT_TRUE(Content(2) == first_);
}

TEST_F(WrittenInherit, of_two_borrowers_the_journals_gets_the_bytes)
{
    ASSERT_EQ(0, Inherit(2, 1, first_.size()));
    ASSERT_EQ(0, Inherit(3, 1, first_.size()));
    ASSERT_EQ(0, Write({2}, 0, "two"));
    EXPECT_EQ(GFS_ESTALE, Write({3}, 0, "three"));
    EXPECT_EQ(kStale, Content(3));
    gfsi_worker_written_drop(All(), {3, kInode});
    EXPECT_TRUE(Content(2) == first_.replace(0, 3, "two"));
}

TEST_F(WrittenInherit, a_kill_before_the_rename_leaves_both_files)
{
    ASSERT_EQ(0, Inherit(2, 1, first_.size()));

    const auto base = FilesIn("/written/01/").at(0), header = FilesIn("/written/02/").at(0);

    std::filesystem::copy_file(header, dir_ + "/header");
    ASSERT_EQ(0, Truncate({2}, first_.size()));
    Close();
    std::filesystem::rename(header, base);
    std::filesystem::rename(dir_ + "/header", header);
    Open();
    EXPECT_TRUE(Content(1) == first_);
    ASSERT_EQ(0, Write({2}, first_.size(), "more")) << err_.text;
    EXPECT_TRUE(Content(2) == first_ + "more");
}

TEST_F(WrittenInherit, a_clean_file_is_inherited_by_its_version_and_is_dirty_again)
{
    ASSERT_EQ(0, Upload(1, first_.size(), 55)) << err_.text;
    gfsi_worker_written_keep(All(), {1, kInode});
    ASSERT_EQ(0, Inherit(2, 55, first_.size())) << err_.text;
    EXPECT_LT(Write({9}, 0, Noise(2 << 20), true), 0) << "the base was evicted";
    ASSERT_EQ(0, Write({2}, 0, "new"));

    gfsi_worker_target old = Target(kInode, first_.size(), 0, 3);

    old.version_id = 55;
    old.here = true;
    EXPECT_EQ(gfs_err_name(GFS_EPRECONDITION), Read(old));
    EXPECT_TRUE(Content(2) == first_.replace(0, 3, "new"));
}

TEST_F(WrittenInherit, a_holder_that_has_not_uploaded_the_file_keeps_it_too)
{
    gfs_label label = {};

    label.flags = GFS_LABEL_CURRENT | GFS_LABEL_CLOSED;
    label.length = first_.size();
    gfsi_worker_written_label(All(), {1, kInode}, &label, "/f");
    gfsi_worker_written_name_version(All(), {1, kInode}, 55);
    Restart();
    gfsi_worker_written_keep(All(), {1, kInode});
    EXPECT_EQ(0, Inherit(2, 55, first_.size())) << err_.text;
}

TEST_F(WrittenInherit, an_upload_goes_on_while_later_versions_append)
{
    uint64_t id = 1, length = first_.size();

    ASSERT_EQ(0, Upload(1, first_.size(), 0,
                        [&] {
                            id++;
                            EXPECT_EQ(0, Inherit(id, id - 1, length));
                            EXPECT_EQ(0, Write({id}, length++, "x"));
                            EXPECT_EQ(0, End({id}));
                        }))
        << err_.text;
    ASSERT_GT(id, 2u);
    EXPECT_TRUE(Uploaded() == first_);
    ASSERT_EQ(0, Upload(id, length)) << err_.text;
    EXPECT_TRUE(Uploaded() == first_ + std::string(id - 1, 'x'));
}

TEST_F(WrittenInherit, an_upload_ends_when_a_later_version_changes_its_bytes)
{
    uint64_t id = 1;

    for (const bool cuts : {false, true}) {
        const uint64_t uploaded = id;
        int pieces = 0;

        EXPECT_EQ(GFS_EABORTED, Upload(uploaded, first_.size(), 0, [&] {
                      if (++pieces == 3) {
                          EXPECT_EQ(0, Inherit(++id, uploaded, first_.size()));
                          EXPECT_EQ(0,
                                    cuts ? Truncate({id}, 1) : Write({id}, first_.size() - 1, "x"));
                          EXPECT_EQ(0, End({id}));
                      }
                  }));
        EXPECT_FALSE(std::filesystem::exists(dir_ + "/origin/f"));
        EXPECT_EQ(GFS_ESTALE, Upload(uploaded, first_.size()));
    }
}

TEST_F(WrittenInherit, each_version_reads_as_it_was_closed_or_is_gone)
{
    std::map<uint64_t, std::string> closed;
    std::string data = first_.substr(0, 9000);
    uint64_t current = 2;
    int former_reads = 0;

    ASSERT_EQ(0, Inherit(current, 1, first_.size()));
    ASSERT_EQ(0, Truncate({current}, data.size()));
    for (uint64_t id = 3; id < 300; id++) {
        const unsigned what = random_() % 10;
        const std::string more = Noise(random_() % 100 + 1);
        const size_t at = what < 7 ? data.size() : random_() % data.size() + 1;

        ASSERT_EQ(0, Inherit(id, current, data.size())) << err_.text;
        if (random_() % 20 == 0) {
            Restart();
        }
        if (what == 0) { // the writer died before the journal knew it
            gfsi_worker_written_drop(All(), {id, kInode});
            continue;
        }
        closed[current] = data;
        current = id;
        if (what == 9) {
            ASSERT_EQ(0, Truncate({id}, at)) << err_.text;
            data.resize(at);
        } else if (what > 1) {
            ASSERT_EQ(0, Write({id}, at, more)) << err_.text;
            data.replace(at, more.size(), more);
        }
        gfsi_worker_written_drop(All(), {id - 1 - random_() % 40, kInode});
        ASSERT_TRUE(Content(id) == data) << id;
        for (const auto &[former, bytes] : closed) {
            const std::string now = Content(former);

            ASSERT_TRUE(now == bytes || now == kStale) << former << " at " << id;
            former_reads += now == bytes ? 1 : 0;
        }
    }
    EXPECT_GT(former_reads, 100);
}

} // namespace
