// A large file that is edited again and again is uploaded less often. The tests play the workers.
#include "unit/goosefs/master/writeback/follow_fixture.h"

using namespace gfs_test;

namespace
{

constexpr uint64_t GIB = uint64_t{1} << 30;
constexpr int64_t COST_MS = 1030'000; // of a GiB, rounded up

class UploadBudget : public Follow
{
  protected:
    // Opens /m/old, makes it a little longer than the last time, and closes it.
    void Write(bool truncate = false)
    {
        Beat(1);

        const Reply status = Stat("/m/old");
        const auto *info = status.As<Goosefs__V1__GetStatusResponse>()->info;
        const Reply opened = edit.OpenWrite(info->id, 7, truncate);
        ASSERT_EQ(opened.code, 0) << opened.text;
        const uint64_t writer = opened.As<Goosefs__V1__OpenWriteResponse>()->write->writer;

        if (!truncate) {
            const Reply copied = edit.WriteProgress(
                info->id, writer, {.length = info->length, .opens = true, .node = info->node});
            ASSERT_EQ(copied.code, 0) << copied.text;
        }

        contents[writer] = std::to_string(++length_);
        ASSERT_EQ(edit.WriteProgress(info->id, writer, {.length = length_, .closes = true}).code,
                  0);
    }

    bool IsUploaded()
    {
        return Eventually([&] {
            Upload(1);
            return !IsBehind("/m/old");
        });
    }

    // A later change reaches the origin, and the file gets no upload.
    bool IsDeferred()
    {
        const std::string name = "later-" + std::to_string(++probes_);

        return edit.MakeDirectory(dir, name).code == 0 &&
               Eventually([&] { return !IsBehind("/m/" + name); }) && Tasks(1).empty() &&
               Trouble("/m/old").contains("uploaded often for its size");
    }

    void ExhaustBudget()
    {
        for (int i = 0; i < 4; i++) {
            ASSERT_NO_FATAL_FAILURE(Write());
            ASSERT_TRUE(IsUploaded()) << i;
        }
        ASSERT_NO_FATAL_FAILURE(Write());
        ASSERT_TRUE(IsDeferred()) << Trouble("/m/old");
    }

  private:
    uint64_t length_ = GIB;
    int probes_ = 0;
};

TEST_F(UploadBudget, after_a_few_edits_each_upload_waits_a_second_for_each_mib)
{
    ASSERT_NO_FATAL_FAILURE(ExhaustBudget());

    for (int i = 0; i < 2; i++) {
        Jump(COST_MS / 2);
        EXPECT_TRUE(IsDeferred()) << i;
        Jump(COST_MS / 2);
        ASSERT_TRUE(IsUploaded()) << i;
        ASSERT_NO_FATAL_FAILURE(Write());
    }
}

TEST_F(UploadBudget, a_file_that_is_written_anew_does_not_wait)
{
    ASSERT_NO_FATAL_FAILURE(ExhaustBudget());
    ASSERT_NO_FATAL_FAILURE(Write(true));

    EXPECT_TRUE(IsUploaded());
}

TEST_F(UploadBudget, a_marker_ends_the_wait_of_the_file_before_it)
{
    ASSERT_NO_FATAL_FAILURE(ExhaustBudget());
    WriteFile(dir, "_SUCCESS", "");

    EXPECT_TRUE(IsUploaded());
}

TEST_F(UploadBudget, persist_ends_one_wait)
{
    const std::string operation = "0123456789abcdef";
    Goosefs__V1__PersistRequest q = GOOSEFS__V1__PERSIST_REQUEST__INIT;

    ASSERT_NO_FATAL_FAILURE(ExhaustBudget());
    q.operation_id = Bytes(operation);
    q.id = Stat("/m/old").As<Goosefs__V1__GetStatusResponse>()->info->id;
    ASSERT_EQ(OnLeader("Persist", &q.base).code, 0);
    ASSERT_TRUE(IsUploaded());

    ASSERT_NO_FATAL_FAILURE(Write());
    EXPECT_TRUE(IsDeferred());
    Jump(COST_MS);
    EXPECT_TRUE(IsUploaded());
}

TEST_F(UploadBudget, only_an_exact_count_of_unsaved_changes_ends_the_wait)
{
    Goosefs__V1__GetUnsavedRequest q = GOOSEFS__V1__GET_UNSAVED_REQUEST__INIT;

    ASSERT_NO_FATAL_FAILURE(ExhaustBudget());
    q.estimate = true;
    ASSERT_EQ(OnLeader("GetUnsaved", &q.base).code, 0);
    EXPECT_TRUE(IsDeferred());

    EXPECT_GT(Unsaved(), 0u);
    EXPECT_TRUE(IsUploaded());
}

} // namespace
