// A master as GooseFS's own clients see it, and workers that serve them. Real clients: test/clients.
#include "unit/goosefs/master/service/sdk_fixture.h"

#include <cmath>

#include <gfs/sdk/model.h>

#include "goosefs_journal.pb-c.h"
#include "sdk_block.pb-c.h"
#include "sdk_metric.pb-c.h"
#include "sdk_version.pb-c.h"
#include "support/grpc_stream.h"
#include "unit/goosefs/master/inside.h"

using namespace gfs_test;

namespace
{

const auto &kWorkers =
    com__qcloud__cos__goosefs__grpc__block__worker_manager_master_client_service__descriptor;
const auto &kMetrics =
    com__qcloud__cos__goosefs__grpc__metric__metrics_master_client_service__descriptor;
const auto &kVersions =
    com__qcloud__cos__goosefs__grpc__version__service_version_client_service__descriptor;

// More than the master keeps for one that does not read.
TEST_F(SdkMaster, aLongListingHasEachNameOnceHoweverSlowlyItIsRead)
{
    constexpr int kNames = 9000;
    const std::string tail(200, 'x');
    for (int i = 0; i < kNames; i++) {
        origin.Write("long/" + std::to_string(100000 + i) + tail, "");
    }
    GrpcStream stream(Cluster::Rpc(1),
                      "/com.qcloud.cos.goosefs.grpc.file.FileSystemMasterClientService/ListStatus",
                      "");
    Sdk__ListStatusRequest q = SDK__LIST_STATUS_REQUEST__INIT;
    Sdk__GetStatusOptions options = SDK__GET_STATUS_OPTIONS__INIT;
    q.path = Text("/m/long");
    q.options = &options;
    options.load_case = SDK__GET_STATUS_OPTIONS__LOAD_LOAD_METADATA;
    options.load_metadata = 2; // the mount is older than the directory
    ASSERT_TRUE(stream.SendMessage(&q.base));
    ASSERT_TRUE(stream.HalfClose());
    ASSERT_TRUE(stream.WaitForHeaders());
    // The others are not kept waiting.
    EXPECT_EQ(MakeDirectory("/m/new", false, false).code, 0);

    int n = 0;
    while (const auto bytes = stream.ReadBytes()) {
        auto *page = sdk__list_status_response__unpack(
            nullptr, bytes->size(), reinterpret_cast<const uint8_t *>(bytes->data()));
        ASSERT_NE(page, nullptr);
        for (size_t i = 0; i < page->n_infos; i++, n++) {
            ASSERT_EQ(page->infos[i]->name, std::to_string(100000 + n) + tail);
        }
        sdk__list_status_response__free_unpacked(page, nullptr);
    }
    EXPECT_EQ(n, kNames);
    EXPECT_EQ(stream.Status(), GRPC_STATUS_OK);
}

std::vector<int64_t> WorkersFor(Caller &caller)
{
    Sdk__GetWorkerInfoListRequest q = SDK__GET_WORKER_INFO_LIST_REQUEST__INIT;
    const Reply reply = caller.Call(kWorkers, "GetWorkerInfoList", &q.base);
    std::vector<int64_t> ids;
    EXPECT_EQ(reply.code, 0) << reply.text;
    for (size_t i = 0; reply.code == 0 && i < reply.As<Sdk__GetWorkerInfoListResponse>()->n_workers;
         i++) {
        ids.push_back(reply.As<Sdk__GetWorkerInfoListResponse>()->workers[i]->id);
    }
    return ids;
}

TEST_F(SdkMaster, aMasterThatHasJustStartedWaitsForAWorkerBeforeItListsThem)
{
    cluster.Stop(1, 2000);
    Start();
    std::vector<int64_t> ids;
    std::thread asks([&] { ids = WorkersFor(anybody); });
    EXPECT_EQ(Status("/m/old").code, 0); // after an election: the question has come by now
    Beat(8);
    asks.join();
    EXPECT_EQ(ids, std::vector<int64_t>{8});
}

TEST_F(SdkMaster, workersThatAreAwayAreListedOnlyIfAllAre)
{
    Beat(7, true);
    EXPECT_EQ(WorkersFor(anybody), std::vector<int64_t>{7});
    Beat(8);
    EXPECT_EQ(WorkersFor(anybody), std::vector<int64_t>{8});
}

TEST_F(SdkMaster, aWorkersIpv6AddressIsListedInBrackets)
{
    Beat(7, false, "[fd00::9]:9203");
    Sdk__GetWorkerInfoListRequest q = SDK__GET_WORKER_INFO_LIST_REQUEST__INIT;
    const Reply list = anybody.Call(kWorkers, "GetWorkerInfoList", &q.base);
    ASSERT_EQ(list.code, 0) << list.text;
    const auto *workers = list.As<Sdk__GetWorkerInfoListResponse>();
    ASSERT_EQ(workers->n_workers, 1u);
    EXPECT_STREQ(workers->workers[0]->address->host, "[fd00::9]");
}

TEST_F(SdkMaster, aFileOfTheOriginHasItsBlocksAndWhoHasThem)
{
    Sdk__GetWorkerInfoListRequest q = SDK__GET_WORKER_INFO_LIST_REQUEST__INIT;
    const Reply list = anybody.Call(kWorkers, "GetWorkerInfoList", &q.base);
    ASSERT_EQ(list.code, 0) << list.text;
    const auto *workers = list.As<Sdk__GetWorkerInfoListResponse>();
    ASSERT_EQ(workers->n_workers, 1u);
    EXPECT_EQ(workers->workers[0]->id, 7);
    EXPECT_STREQ(workers->workers[0]->address->host, "127.0.0.9");
    EXPECT_EQ(workers->workers[0]->address->rpc_port, 9203);
    EXPECT_GT(workers->workers[0]->virtual_node_num, 0);

    const Reply reply = Status("/m/old/", &anybody);
    ASSERT_EQ(reply.code, 0) << reply.text;
    const Sdk__FileInfo *info = Info(reply);
    EXPECT_STREQ(info->path, "/m/old");
    EXPECT_TRUE(info->completed && info->persisted && !info->folder);
    ASSERT_EQ(info->n_blocks, 1u);
    EXPECT_EQ(info->blocks[0]->block->length, 5);
    ASSERT_EQ(info->blocks[0]->block->n_locations, 1u);
    EXPECT_EQ(info->blocks[0]->block->locations[0]->worker_id, 7);

    const Reply found = FindBlock(info->blocks[0]->block->block_id);
    ASSERT_EQ(found.code, 0) << found.text;
    EXPECT_STREQ(Found(found)->info->ufs_path, "old");
    EXPECT_GT(Found(found)->info->ticket.len, 0u);
    EXPECT_TRUE(Found(found)->for_all);
    EXPECT_EQ(static_cast<int64_t>(Found(found)->info->version_id & INT64_MAX), info->mount_id);
    EXPECT_EQ(FindBlock(4711).code, GFS_EPRECONDITION) << "NOT_FOUND has another meaning for them";
    EXPECT_EQ(FindBlock(info->file_id, true).code, GFS_EPRECONDITION) << "nobody writes it";
}

TEST_F(SdkMaster, aFileFromBeforeAFoundingIsFoundByItsBlock)
{
    const int64_t block = Info(Status("/m/old"))->blocks[0]->block->block_id;
    Goosefs__V1__JournalEntry entry = GOOSEFS__V1__JOURNAL_ENTRY__INIT;
    Goosefs__V1__SettingEntry setting = GOOSEFS__V1__SETTING_ENTRY__INIT;
    char key[] = "a";

    setting.key = key;
    entry.body_case = GOOSEFS__V1__JOURNAL_ENTRY__BODY_SETTING;
    entry.setting = &setting;
    entry.group = 99;
    entry.time_ms = gfs_clock_wall_ms() + INT64_C(30) * 24 * 3600 * 1000;
    std::vector<uint8_t> bytes(goosefs__v1__journal_entry__get_packed_size(&entry));
    goosefs__v1__journal_entry__pack(&entry, bytes.data());
    ASSERT_GE(gfs_test_propose(cluster.Master(1), bytes.data(), bytes.size()), 0);
    const Reply later = Create("/m/later");
    ASSERT_EQ(later.code, 0) << later.text;

    const Reply found = FindBlock(block);
    ASSERT_EQ(found.code, 0) << found.text;
    EXPECT_STREQ(Found(found)->info->ufs_path, "old");
    EXPECT_GT(Found(FindBlock(Created(later)->file_id, true))->info->id,
              Found(found)->info->id + GFS_SDK_FILES);
    EXPECT_EQ(FindBlock(block + (INT64_C(1000) << GFS_SDK_INDEX_BITS)).code, GFS_EPRECONDITION);
}

TEST_F(SdkMaster, filesWithTheSameBlockIdsAreToldApartByTheirVersions)
{
    const Reply old = Status("/m/old");
    const uint64_t old_id = Found(FindBlock(Info(old)->file_id))->info->id;
    const uint64_t next_id = Found(FindBlock(Created(Create("/m/next"))->file_id, true))->info->id;
    Goosefs__V1__JournalEntry entry = GOOSEFS__V1__JOURNAL_ENTRY__INIT;
    Goosefs__V1__SettingEntry setting = GOOSEFS__V1__SETTING_ENTRY__INIT;
    char key[] = "a";

    // A founding continues at its time, shifted by 20 bits: that is the first mount's id modulo 2^39 - 1.
    setting.key = key;
    entry.body_case = GOOSEFS__V1__JOURNAL_ENTRY__BODY_SETTING;
    entry.setting = &setting;
    entry.group = 99;
    entry.time_ms = static_cast<int64_t>((old_id >> 20) + GFS_SDK_FILES);
    std::vector<uint8_t> bytes(goosefs__v1__journal_entry__get_packed_size(&entry));
    goosefs__v1__journal_entry__pack(&entry, bytes.data());
    ASSERT_GE(gfs_test_propose(cluster.Master(1), bytes.data(), bytes.size()), 0);

    std::string twin;
    for (uint64_t i = 0; twin.empty() && i < next_id % (1U << 20); i++) {
        const std::string path = "/m/later" + std::to_string(i);

        twin = Created(Create(path))->file_id == Info(old)->file_id ? path : "";
    }
    ASSERT_NE(twin, "");

    const auto path_for = [&](int64_t version) {
        Goosefs__V1__FindBlockRequest q = GOOSEFS__V1__FIND_BLOCK_REQUEST__INIT;
        q.block_id = Info(old)->blocks[0]->block->block_id;
        q.version = version;
        const Reply found =
            worker.Call(goosefs__v1__worker_master__descriptor, "FindBlock", &q.base);
        return found.code == 0 ? std::string("/m/") + Found(found)->info->ufs_path : found.text;
    };
    EXPECT_EQ(path_for(Info(old)->mount_id), "/m/old");
    EXPECT_EQ(path_for(Info(Status(twin))->mount_id), twin);
    EXPECT_EQ(path_for(0), twin);
    EXPECT_EQ(path_for(1), twin) << "the worker finds that the file has changed";
}

TEST_F(SdkMaster, whoProvesNothingReadsWhatEverybodyMayReadAndChangesNothing)
{
    EXPECT_EQ(Status("/", &anybody).code, 0);
    EXPECT_EQ(Status("/m/closed/secret", &anybody).code, GFS_EPERM);
    EXPECT_EQ(Status("/m/closed/secret").code, 0);
    const Reply secret = Status("/m/closed/secret");
    EXPECT_FALSE(Found(FindBlock(Info(secret)->file_id))->for_all);
    EXPECT_EQ(Status("/m/closed/none", &anybody).code, GFS_EPERM) << "what there is says nothing";
    EXPECT_EQ(Status("/m/closed/none", &anybody).text, Status("/m/closed/secret", &anybody).text);
    EXPECT_EQ(Status("/m/closed/none/more", &anybody).code, GFS_EPERM);
    EXPECT_EQ(Status("/m/closed/none").code, GFS_ENOENT);
    EXPECT_EQ(Status("/m/none/more", &anybody).code, GFS_ENOENT);
    EXPECT_EQ(Status("/m/old/none", &anybody).code, GFS_ENOENT);
    EXPECT_EQ(Status("/m/listed", &anybody).code, 0);
    EXPECT_EQ(Status("/m/listed/file", &anybody).code, GFS_EPERM) << "it can only be listed";

    const Reply refused = Create("/m/x", SDK__WRITE_TYPE__UNSPECIFIED, 0, 0, &anybody);
    EXPECT_EQ(refused.code, GFS_EPERM);
    EXPECT_NE(refused.text.find("NAME:TOKEN"), std::string::npos) << refused.text;
}

TEST_F(SdkMaster, byDefaultACallerWithoutTheTokenLearnsNothing)
{
    Sdk__GetWorkerInfoListRequest workers = SDK__GET_WORKER_INFO_LIST_REQUEST__INIT;
    cluster.Stop(1, 2000);
    anonymous_read = false;
    Start();
    EXPECT_EQ(Status("/m/old").code, 0);
    for (const char *path : {"/", "/m/old", "/m/none"}) {
        EXPECT_EQ(Status(path, &anybody).code, GFS_EPERM) << path;
    }
    EXPECT_EQ(anybody.Call(kWorkers, "GetWorkerInfoList", &workers.base).code, GFS_EPERM);
}

TEST_F(SdkMaster, aFileIsWrittenByWorkersAndCompletedWithItsChecksum)
{
    const Reply made = Create("/m/new/dir/file", SDK__WRITE_TYPE__ASYNC_THROUGH, 0, 64 << 10);
    ASSERT_EQ(made.code, 0) << made.text;
    const int64_t id = Created(made)->file_id;
    EXPECT_FALSE(Created(made)->completed);
    EXPECT_EQ(Created(made)->block_size, 64 << 10);
    EXPECT_EQ(Created(made)->mount_id, id) << "with UFS_FILE a worker gets no other id";

    const Reply found = FindBlock((id & ~GFS_SDK_INDEX_MAX) | 3, true);
    ASSERT_EQ(found.code, 0) << found.text;
    EXPECT_EQ(Found(found)->block_size, 64u << 10);
    EXPECT_FALSE(Found(found)->drop);
    ASSERT_EQ(Found(found)->write->n_workers, 1u);
    EXPECT_EQ(Found(found)->write->workers[0], 7u);
    ASSERT_NO_FATAL_FAILURE(Write(id, 100000));

    EXPECT_FALSE(Info(Status("/m/new/dir/file"))->completed);
    const Reply wrong = Complete("/m/new/dir/file", id, 99999);
    EXPECT_EQ(wrong.code, GFS_EPRECONDITION) << wrong.text;
    const Reply unnamed = Complete("/m/new/dir/file", 0, 99999);
    EXPECT_NE(unnamed.text.find("100000 bytes"), std::string::npos) << unnamed.text;
    Reply done = Complete("/m/new/dir/file", id, 100000, 1234);
    ASSERT_EQ(done.code, 0) << done.text;
    done = Complete("/m/new/dir/file", id, 100000, 1234);
    EXPECT_EQ(done.code, 0) << "it was repeated: " << done.text;

    const Reply reply = Status("/m/new/dir/file");
    const Sdk__FileInfo *info = Info(reply);
    EXPECT_TRUE(info->completed);
    EXPECT_EQ(info->file_id, id);
    EXPECT_EQ(info->length, 100000);
    EXPECT_EQ(info->block_size, 64 << 10);
    EXPECT_STREQ(info->persistence_state, "TO_BE_PERSISTED");
    ASSERT_EQ(info->n_blocks, 2u);
    EXPECT_EQ(info->blocks[1]->offset, 64 << 10);
    EXPECT_EQ(info->blocks[1]->block->length, 100000 - (64 << 10));
    ASSERT_EQ(info->n_xattr, 2u);
    EXPECT_STREQ(info->xattr[0]->key, "CrcType");
    EXPECT_STREQ(info->xattr[1]->key, "CrcValue");
    EXPECT_EQ(std::string(reinterpret_cast<char *>(info->xattr[1]->value.data), 4),
              "\x96\x03\xb1\x4d");
    EXPECT_EQ(FindBlock(id, true).code, GFS_EPRECONDITION) << "nobody writes it any more";
}

TEST_F(SdkMaster, theWriteTypeSaysWhichStreamCountsAndWhereTheFileStays)
{
    const Reply kept = Create("/m/kept", SDK__WRITE_TYPE__MUST_CACHE, 0, 3000000);
    ASSERT_EQ(kept.code, 0) << kept.text;
    ASSERT_NO_FATAL_FAILURE(Write(Created(kept)->file_id, 10));
    ASSERT_EQ(Complete("/m/kept", Created(kept)->file_id, 10).code, 0);
    const Reply reply = Status("/m/kept");
    EXPECT_STREQ(Info(reply)->persistence_state, "NOT_PERSISTED");
    EXPECT_EQ(Info(reply)->block_size, 3000000) << "which is no power of two";

    const Reply both = Create("/m/both", SDK__WRITE_TYPE__CACHE_THROUGH);
    const int64_t id = Created(both)->file_id;
    EXPECT_TRUE(Found(FindBlock(id, true, false))->drop);
    EXPECT_FALSE(Found(FindBlock(id, true, true))->drop);
}

TEST_F(SdkMaster, aStatusWaitsForAWriterThatMayOnlyBeLingering)
{
    Editor mount(
        [this](const char *method, const ProtobufCMessage *q) { return client.Fs(method, q); });
    const uint64_t id = Found(FindBlock(Info(Status("/m/old"))->file_id))->info->id;
    const Reply opened = mount.OpenWrite(id, 9, true);
    ASSERT_EQ(opened.code, 0) << opened.text;
    const auto *grant = opened.As<Goosefs__V1__OpenWriteResponse>()->write;
    EXPECT_TRUE(grant->may_linger);

    const auto began = std::chrono::steady_clock::now();
    EXPECT_FALSE(Info(Status("/m/old"))->completed) << "this one stays open";
    EXPECT_GE(std::chrono::steady_clock::now() - began, std::chrono::seconds(1));

    const Reply told = mount.WriteProgress(id, grant->writer, {.length = 1});
    ASSERT_EQ(told.code, 0) << told.text;
    EXPECT_FALSE(told.As<Goosefs__V1__WriteProgressResponse>()->write->may_linger);
}

TEST_F(SdkMaster, workersWriteNothingElse)
{
    Editor client_edit(
        [this](const char *method, const ProtobufCMessage *q) { return client.Fs(method, q); });
    const Reply made = client_edit.Create(
        Found(FindBlock(Info(Status("/m/old"))->file_id))->info->parent_id, "mine", 9);
    ASSERT_EQ(made.code, 0) << made.text;
    const auto *answer = made.As<Goosefs__V1__CreateResponse>();
    Editor writer(
        [this](const char *method, const ProtobufCMessage *q) { return worker.Fs(method, q); });
    writer.repeat = "0123456789abcdef";
    EXPECT_EQ(writer.WriteProgress(answer->info->id, answer->write->writer, {.length = 1}).code,
              GFS_EPERM);
    writer.repeat = "0123456789abcdeg";
    EXPECT_EQ(writer.OpenWrite(answer->info->id, 9).code, GFS_EPERM);
    writer.repeat = "0123456789abcdeh";
    EXPECT_EQ(writer.OpenWrite(Found(FindBlock(Info(Status("/m/old"))->file_id))->info->id, 5).code,
              GFS_EPERM);
}

TEST_F(SdkMaster, anIncompleteFileIsReplacedAndACompleteOneIsNot)
{
    const Reply first = Create("/m/x");
    ASSERT_EQ(first.code, 0) << first.text;
    const Reply second = Create("/m/x", SDK__WRITE_TYPE__UNSPECIFIED, 55);
    ASSERT_EQ(second.code, 0) << second.text;
    EXPECT_NE(Created(first)->file_id, Created(second)->file_id);
    const Reply again = Create("/m/x", SDK__WRITE_TYPE__UNSPECIFIED, 55);
    ASSERT_EQ(again.code, 0) << again.text;
    EXPECT_EQ(Created(again)->file_id, Created(second)->file_id) << "the call was repeated";
    EXPECT_NE(Complete("/m/x", Created(first)->file_id, 0).code, 0);

    ASSERT_EQ(Complete("/m/x", Created(second)->file_id, 0).code, 0);
    EXPECT_EQ(Create("/m/x").code, GFS_EEXIST);
    EXPECT_EQ(Create("/m/old").code, GFS_EEXIST);
    EXPECT_EQ(Create("/m/closed").code, GFS_EEXIST);
}

TEST_F(SdkMaster, aStreamThatBreaksOffDoesNotShortenWhatAnotherHasWritten)
{
    const int64_t id = Created(Create("/m/x"))->file_id;
    Write(id, 5);
    Write(id, 0, true);
    const Reply completed = Complete("/m/x", id, 5);
    EXPECT_EQ(completed.code, 0) << completed.text;
}

TEST_F(SdkMaster, whoGivesAFileUpLeavesNothing)
{
    const Reply made = Create("/m/x");
    int64_t block = Created(made)->file_id & ~GFS_SDK_INDEX_MAX;
    Sdk__RemoveBlocksRequest q = SDK__REMOVE_BLOCKS_REQUEST__INIT;
    q.block_ids = &block;
    q.n_block_ids = 1;
    EXPECT_EQ(Call("RemoveBlocks", q).code, 0);
    EXPECT_EQ(Status("/m/x").code, GFS_ENOENT);
    EXPECT_EQ(Call("RemoveBlocks", q).code, 0);
}

// Some clients die, and others write nothing for a while.
TEST_F(SdkMaster, aFileThatNobodyCompletesIsRemovedAndNotShownAsAWholeOne)
{
    cluster.Stop(1, 2000);
    Start(1);
    ASSERT_NO_FATAL_FAILURE(Beat(7));
    Reply dead;
    ASSERT_TRUE(Eventually([&] { return (dead = Create("/m/dead")).code == 0; })) << dead.text;
    const Reply slow = Create("/m/slow");
    ASSERT_EQ(slow.code, 0) << slow.text;
    ASSERT_NO_FATAL_FAILURE(Write(Created(dead)->file_id, 10, true));
    ASSERT_NO_FATAL_FAILURE(Write(Created(slow)->file_id, 10));

    Goosefs__V1__GetUnsavedRequest q = GOOSEFS__V1__GET_UNSAVED_REQUEST__INIT;
    const Reply unsaved = admin.Fs("GetUnsaved", &q.base);
    ASSERT_EQ(unsaved.code, 0) << unsaved.text;
    const std::string by = unsaved.As<Goosefs__V1__GetUnsavedResponse>()->open_by;
    EXPECT_NE(by.find("one of GooseFS's own clients writes it"), std::string::npos) << by;

    __atomic_add_fetch(&gfs_test_mono_jump_ms, 61000, __ATOMIC_RELAXED);
    EXPECT_TRUE(Eventually([&] { return Status("/m/dead").code == GFS_ENOENT; }));
    EXPECT_FALSE(Info(Status("/m/slow"))->completed) << "its client may go on";
    EXPECT_EQ(FindBlock(Created(slow)->file_id, true).code, 0);
    __atomic_add_fetch(&gfs_test_mono_jump_ms, 15 * 60000 + 1000, __ATOMIC_RELAXED);
    EXPECT_TRUE(Eventually([&] { return Status("/m/slow").code == GFS_ENOENT; }));
    EXPECT_TRUE(Eventually([&] {
        const Reply left = admin.Fs("GetUnsaved", &q.base);
        return left.code == 0 && left.As<Goosefs__V1__GetUnsavedResponse>()->changes == 0;
    }));
    EXPECT_NE(access(origin.Sub("dead").c_str(), F_OK), 0);
    EXPECT_NE(access(origin.Sub("slow").c_str(), F_OK), 0);
}

TEST_F(SdkMaster, aFileThatNobodyCompletesStaysIfItHasAFurtherName)
{
    cluster.Stop(1, 2000);
    Start(1);
    ASSERT_NO_FATAL_FAILURE(Beat(7));
    Reply dead;
    ASSERT_TRUE(Eventually([&] { return (dead = Create("/m/dead")).code == 0; })) << dead.text;
    ASSERT_NO_FATAL_FAILURE(Write(Created(dead)->file_id, 10, true));

    const Reply file = admin.Stat("/m/dead");
    ASSERT_EQ(file.code, 0) << file.text;
    Goosefs__V1__LinkRequest q = GOOSEFS__V1__LINK_REQUEST__INIT;
    q.id = file.As<Goosefs__V1__GetStatusResponse>()->info->id;
    q.to_parent_id = file.As<Goosefs__V1__GetStatusResponse>()->info->parent_id;
    q.to_name = Text("link");
    q.operation_id = {16, reinterpret_cast<uint8_t *>(Text("0123456789abcdef"))};
    const Reply linked = admin.Fs("Link", &q.base);
    ASSERT_EQ(linked.code, 0) << linked.text;
    EXPECT_EQ(Create("/m/link").code, GFS_EEXIST);
    ASSERT_EQ(admin.Stat("/m/dead").code, 0);

    __atomic_add_fetch(&gfs_test_mono_jump_ms, 61000, __ATOMIC_RELAXED);
    EXPECT_TRUE(Eventually([&] {
        const Reply now = admin.Stat("/m/dead");
        return now.code != 0 || !now.As<Goosefs__V1__GetStatusResponse>()->info->open;
    }));
    EXPECT_EQ(admin.Stat("/m/dead").code, 0);
    EXPECT_EQ(admin.Stat("/m/link").code, 0);
}

TEST_F(SdkMaster, directoriesAreMadeWithAllThatIsMissing)
{
    EXPECT_EQ(MakeDirectory("/m/a/b", false, true).code, GFS_ENOENT);
    EXPECT_EQ(MakeDirectory("/m/a/b/c/", true, true).code, 0);
    EXPECT_TRUE(Info(Status("/m/a/b/c"))->folder);
    EXPECT_EQ(MakeDirectory("/m/a/b", true, true).code, 0);
    EXPECT_EQ(MakeDirectory("/m/a/b", true, false).code, GFS_EEXIST);
    EXPECT_EQ(MakeDirectory("/m/old", true, true).code, GFS_EEXIST);
    EXPECT_EQ(MakeDirectory("/m/old/x", true, true).code, GFS_EPRECONDITION);
    EXPECT_EQ(MakeDirectory("/", true, true).code, 0);
    EXPECT_EQ(MakeDirectory("/m/one", false, false, 77).code, 0);
    EXPECT_EQ(MakeDirectory("/m/one", false, false, 77).code, 0) << "the call was repeated";
    EXPECT_EQ(MakeDirectory("/x", false, true).code, GFS_EPERM) << "above the mounts";
}

TEST_F(SdkMaster, noDirectoryIsMadeThroughADanglingLink)
{
    Editor editor(
        [this](const char *method, const ProtobufCMessage *q) { return admin.Fs(method, q); });
    const uint64_t mount = admin.Stat("/m").As<Goosefs__V1__GetStatusResponse>()->info->id;
    ASSERT_EQ(editor.Link(mount, "latest", "run-42").code, 0);
    EXPECT_EQ(MakeDirectory("/m/latest", true, true).code, GFS_EEXIST);
    EXPECT_EQ(Create("/m/latest/below/file").code, GFS_EEXIST);
}

TEST_F(SdkMaster, aFileHasItsBlockSizeFromTheMomentOfItsClose)
{
    const Reply made = Create("/m/file", SDK__WRITE_TYPE__ASYNC_THROUGH, 0, 64 << 10);
    ASSERT_EQ(made.code, 0) << made.text;
    const Reply found = FindBlock(Created(made)->file_id, true, true);
    ASSERT_EQ(found.code, 0) << found.text;
    Editor writer(
        [this](const char *method, const ProtobufCMessage *q) { return worker.Fs(method, q); });
    const Reply closed = writer.WriteProgress(Found(found)->info->id, Found(found)->write->writer,
                                              {.length = 100000, .closes = true});
    ASSERT_EQ(closed.code, 0) << closed.text;
    EXPECT_EQ(Info(Status("/m/file"))->block_size, 64 << 10);
}

TEST_F(SdkMaster, aRenameNeverReplaces)
{
    ASSERT_EQ(MakeDirectory("/m/d", false, true).code, 0);
    EXPECT_EQ(Rename("/m/none", "/m/x").code, GFS_ENOENT);
    EXPECT_EQ(Rename("/m/old", "/m/none/x").code, GFS_ENOENT);
    EXPECT_EQ(Rename("/m/old", "/m/d").text, "/m/d exists");
    EXPECT_EQ(Rename("/m/d", "/m/d/e").text, "/m/d can't be moved to /m/d/e");
    EXPECT_EQ(Rename("/m/old", "/m/d").code, GFS_EEXIST);
    const int64_t id = Info(Status("/m/old"))->file_id;
    EXPECT_EQ(Rename("/m/old", "/m/d/new", 88).code, 0);
    EXPECT_EQ(Rename("/m/old", "/m/d/new", 88).code, 0) << "the call was repeated";
    EXPECT_EQ(Rename("/m/old", "/m/d/new").code, GFS_ENOENT);
    EXPECT_EQ(Info(Status("/m/d/new"))->file_id, id);
}

TEST_F(SdkMaster, modesAreSetAndCheckedAndOwnersAreNumbers)
{
    Sdk__SetAttributeRequest set = SDK__SET_ATTRIBUTE_REQUEST__INIT;
    Sdk__SetAttributeOptions o = SDK__SET_ATTRIBUTE_OPTIONS__INIT;
    Sdk__Mode mode = SDK__MODE__INIT;
    set.path = Text("/m/old");
    set.options = &o;
    o.mode = &mode;
    mode.owner = 7; // rw, and 1 more
    mode.group = 5;
    mode.other = 1;
    o.owner = Text("1000");
    o.common = Common();
    const Reply done = Call("SetAttribute", set);
    ASSERT_EQ(done.code, 0) << done.text;
    const Reply reply = Status("/m/old");
    EXPECT_EQ(Info(reply)->mode, 0640);
    EXPECT_STREQ(Info(reply)->owner, "1000");
    o.owner = Text("alice");
    EXPECT_EQ(Call("SetAttribute", set).code, GFS_EINVAL);

    Sdk__CheckAccessRequest check = SDK__CHECK_ACCESS_REQUEST__INIT;
    Sdk__CheckAccessOptions bits = SDK__CHECK_ACCESS_OPTIONS__INIT;
    check.path = Text("/m/old");
    check.options = &bits;
    bits.bits = 5;
    EXPECT_EQ(Call("CheckAccess", check).code, 0);
    EXPECT_EQ(Call("CheckAccess", check, &anybody).code, GFS_EPERM);
}

TEST_F(SdkMaster, whatIsDoneElsewhereIsRefusedWithAHint)
{
    Sdk__GetMountTableRequest mounts = SDK__GET_MOUNT_TABLE_REQUEST__INIT;
    const Reply table = Call("GetMountTable", mounts);
    ASSERT_EQ(table.code, 0) << table.text;
    ASSERT_EQ(table.As<Sdk__GetMountTableResponse>()->n_mount_points, 1u);
    EXPECT_STREQ(table.As<Sdk__GetMountTableResponse>()->mount_points[0]->path, "/m");
    EXPECT_EQ(Call("GetMountTable", mounts, &anybody).code, GFS_EPERM);

    Sdk__FreeRequest free_data = SDK__FREE_REQUEST__INIT;
    free_data.path = Text("/m/old");
    EXPECT_EQ(Call("Free", free_data).code, 0);
    Goosefs__V1__PinRequest pin = GOOSEFS__V1__PIN_REQUEST__INIT;
    pin.path = Text("/m");
    pin.copies = 1;
    ASSERT_EQ(admin.Call(goosefs__v1__load_master__descriptor, "Pin", &pin.base).code, 0);
    EXPECT_EQ(Call("Free", free_data).code, GFS_EPERM);

    Sdk__Done nothing = SDK__DONE__INIT;
    const Reply refused = Call("Mount", nothing);
    EXPECT_EQ(refused.code, GFS_EUNSUPPORTED);
    EXPECT_NE(refused.text.find("goosefs fs mount"), std::string::npos) << refused.text;
}

TEST_F(SdkMaster, whatClientsCountIsAddedUpAndNothingElse)
{
    Sdk__MetricsHeartbeatRequest q = SDK__METRICS_HEARTBEAT_REQUEST__INIT;
    Sdk__MetricsHeartbeatOptions o = SDK__METRICS_HEARTBEAT_OPTIONS__INIT;
    Sdk__ClientMetrics one = SDK__CLIENT_METRICS__INIT;
    Sdk__ClientMetrics *clients[] = {&one};
    std::pair<const char *, double> said[] = {
        {"Client.BytesReadLocal", 1000}, {"BytesReadLocal", 24},  {"BytesReadLocal", -5},
        {"BytesReadLocal", 1e300},       {"BytesReadLocal", NAN}, {"evil\"} 1\nfoo", 7}};
    Sdk__Metric metrics[std::size(said)];
    Sdk__Metric *list[std::size(said)];
    for (size_t i = 0; i < std::size(said); i++) {
        sdk__metric__init(&metrics[i]);
        metrics[i].name = Text(said[i].first);
        metrics[i].value = said[i].second;
        list[i] = &metrics[i];
    }
    one.metrics = list;
    one.n_metrics = std::size(said);
    o.clients = clients;
    o.n_clients = 1;
    q.options = &o;
    for (int i = 0; i < 2; i++) {
        EXPECT_EQ(anybody.Call(kMetrics, "MetricsHeartbeat", &q.base).code, 0);
    }
    const std::string text = HttpGet(1, "/metrics");
    EXPECT_NE(text.find("goosefs_master_sdk_client_total{name=\"BytesReadLocal\"} 2048\n"),
              std::string::npos);
    EXPECT_EQ(text.find("evil"), std::string::npos);
}

// Workers keep files by their writer's number.
TEST_F(SdkMaster, aMasterThatStartsAnewGivesWritersNoNumberOfBefore)
{
    const Reply before = FindBlock(Created(Create("/m/x"))->file_id, true);
    cluster.Stop(1, 2000);
    Start();
    ASSERT_NO_FATAL_FAILURE(Beat(7));
    Reply made;
    ASSERT_TRUE(Eventually([&] { return (made = Create("/m/y")).code == 0; })) << made.text;
    const Reply after = FindBlock(Created(made)->file_id, true);
    EXPECT_NE(Found(before)->write->writer >> 32, Found(after)->write->writer >> 32);
    EXPECT_EQ(FindBlock(gfs_sdk_file_id(Found(before)->info->id), true).code, 0)
        << "who writes goes on";
}

// Nobody brings the file to the origin, so the call would wait for minutes.
TEST_F(SdkMaster, whoWaitsForTheOriginIsSentAwayWhenTheMasterStops)
{
    const Reply made = Create("/m/x", SDK__WRITE_TYPE__THROUGH);
    ASSERT_EQ(made.code, 0) << made.text;
    ASSERT_NO_FATAL_FAILURE(Write(Created(made)->file_id, 10));
    Reply done;
    std::thread completes([&] { done = Complete("/m/x", Created(made)->file_id, 10); });
    ASSERT_TRUE(Eventually([&] {
        const Reply seen = Status("/m/x", &anybody);
        return seen.code == 0 && Info(seen)->completed;
    }));
    cluster.Stop(1, 2000);
    completes.join();
    EXPECT_EQ(done.code, GFS_EUNAVAIL) << "clients then look for the next leader: " << done.text;
}

TEST(SdkMasters, onlyTheLeaderSaysThatItIsOneAndAllKnowTheWorkers)
{
    Scratch state;
    Cluster cluster(3, state.path);
    cluster.StartAll([](gfs_master_opts &opts) { opts.sdk = opts.sdk_anonymous_read = true; });
    const int leader = cluster.Leader();
    Sdk__GetServiceVersionRequest version = SDK__GET_SERVICE_VERSION_REQUEST__INIT;
    Sdk__GetWorkerInfoListRequest workers = SDK__GET_WORKER_INFO_LIST_REQUEST__INIT;
    Sdk__GetStatusRequest status = SDK__GET_STATUS_REQUEST__INIT;
    status.path = Text("/");
    for (int i = 1; i <= 3; i++) {
        const int expected = i == leader ? 0 : GFS_EUNAVAIL;
        EXPECT_EQ(cluster.At(i).Call(kVersions, "getServiceVersion", &version.base).code, expected);
        EXPECT_EQ(cluster.At(i).Call(kFiles, "GetStatus", &status.base).code, expected);
        EXPECT_EQ(cluster.At(i).Call(kWorkers, "GetWorkerInfoList", &workers.base).code, 0);
    }
}

} // namespace
