// Reading a written file from the workers that hold it.
#include "unit/goosefs/client/write_fixture.h"

TEST_F(WriteTest, AWrittenFileIsReadFromItsWorkersOnly)
{
    workers_[2]->SetWritten("bytes");
    gfs_client_file *file = OpenWritten(5, {33});
    char buf[5];
    ASSERT_EQ(gfs_client_file_pread(file, buf, 5, 0, 0, &err_), 5) << err_.text;
    EXPECT_EQ(std::string(buf, 5), "bytes");
    EXPECT_EQ(workers_[0]->requests + workers_[1]->requests, 0);
    gfs_client_file_close(file);
}

TEST_F(WriteTest, AWrittenFileThatIsMissingOnOneWorkersDiskIsReadFromTheOther)
{
    workers_[1]->SetWritten("bytes");
    workers_[2]->SetWritten("bytes");
    gfs_client_file *file = OpenWritten(5);
    for (int lost : {1, 2}) {
        char buf[5];
        workers_[lost]->status = GFS_ENOENT;
        EXPECT_EQ(gfs_client_file_pread(file, buf, 5, 0, 0, &err_), 5) << err_.text;
        EXPECT_EQ(std::string(buf, 5), "bytes");
        workers_[lost]->status = 0;
    }
    gfs_client_file_close(file);
}

TEST_F(WriteTest, AReaderFindsTheEndOfAFileThatItsWriterHasMadeShorter)
{
    workers_[1]->SetWritten("byte");
    workers_[2]->SetWritten("byte");
    gfs_client_file *file = OpenWritten(10);
    char buf[10];
    EXPECT_EQ(gfs_client_file_pread(file, buf, 10, 0, 0, &err_), 4) << err_.text;
    EXPECT_EQ(std::string(buf, 4), "byte");
    EXPECT_EQ(gfs_client_file_pread(file, buf, 3, 6, 0, &err_), 0) << err_.text;
    workers_[1]->SetWritten("");
    workers_[2]->SetWritten("");
    EXPECT_EQ(gfs_client_file_pread(file, buf, 10, 0, 0, &err_), 0) << err_.text;
    gfs_client_file_close(file);
}

TEST_F(WriteTest, AWorkerThatLacksTheEndOfAWrittenFileDoesNotMakeItShorter)
{
    for (int lacks : {1, 2}) {
        workers_[lacks]->SetWritten("byt");
        workers_[3 - lacks]->SetWritten("bytes");
        gfs_client_file *file = OpenWritten(10);
        char buf[10];
        EXPECT_EQ(gfs_client_file_pread(file, buf, 10, 0, 0, &err_), 5) << err_.text;
        EXPECT_EQ(std::string(buf, 5), "bytes");
        gfs_client_file_close(file);
    }
}

TEST_F(WriteTest, ACopyInDoubtEndsAnOpenFileOnlyIfNoHolderMayHaveMore)
{
    char buf[2];

    for (int i : {1, 2}) {
        workers_[i]->SetWritten("byt");
        workers_[i]->rebooted = true;
    }
    gfs_client_file *file = OpenWritten(5, {22, 33}, 77, true);
    EXPECT_EQ(gfs_client_file_pread(file, buf, 2, 3, 0, &err_), 0) << err_.text;
    workers_[1]->write_status = GFS_EIO;
    EXPECT_EQ(gfs_client_file_pread(file, buf, 2, 3, 0, &err_), GFS_EIO);
    gfs_client_file_close(file);
}

TEST_F(WriteTest, AFileThatAllItsWorkersHaveLostIsAnErrorAtOnce)
{
    cluster_.written_on = {22, 33};
    workers_[1]->status = GFS_ESTALE;
    workers_[2]->status = GFS_ESTALE;
    gfs_client_file *file = OpenWritten(5);
    char buf[5];
    EXPECT_EQ(gfs_client_file_pread(file, buf, 5, 0, In(kLong), &err_), GFS_EIO);
    EXPECT_NE(std::string(err_.text).find("lost"), std::string::npos) << err_.text;
    gfs_client_file_close(file);
}

TEST_F(WriteTest, AnOrphanIsReadAfterItsWorkerFailedForAMoment)
{
    cluster_.stat_fails = GFS_ENOENT;
    workers_[1]->SetWritten("bytes");
    workers_[1]->judge = [asked = std::make_shared<std::atomic<int>>(0)](const std::string &) {
        const int n = ++*asked;
        return n == 1 ? GFS_EUNAVAIL : n == 2 ? GFS_EBUSY : 0;
    };
    gfs_client_file *file = OpenWritten(5, {22}, GFS_CLIENT_NO_NODE);
    char buf[5] = "";
    EXPECT_EQ(gfs_client_file_pread(file, buf, 5, 0, In(kLong), &err_), 5) << err_.text;
    EXPECT_EQ(std::string(buf, 5), "bytes");
    gfs_client_file_close(file);
}

TEST_F(WriteTest, AnOrphanThatCannotBeReadHasItsWorkersError)
{
    cluster_.stat_fails = GFS_ENOENT;
    workers_[1]->status = GFS_EUNAUTH;
    gfs_client_file *file = OpenWritten(5, {22}, GFS_CLIENT_NO_NODE);
    char buf[5];
    EXPECT_EQ(gfs_client_file_pread(file, buf, 5, 0, In(kLong), &err_), GFS_EUNAUTH) << err_.text;
    gfs_client_file_close(file);
}
