// A leader whose origin is a directory. The tests play the workers.
#ifndef GFS_TEST_MASTER_FOLLOW_FIXTURE_H
#define GFS_TEST_MASTER_FOLLOW_FIXTURE_H

#include <cinttypes>

#include <sys/stat.h>
#include <sys/xattr.h>

#include "unit/goosefs/master/inside.h"
#include "unit/goosefs/master/writable_fixture.h"

namespace gfs_test
{

class Follow : public WritableMount
{
  protected:
    explicit Follow(int n = 1) : WritableMount(n)
    {
    }
    void SetUp() override
    {
        origin.Write("old", "12345");
        origin.Write("full/file", "x");
        origin.Write("full/deep/er", "y");
        cluster.StartAll([this](gfs_master_opts &o) {
            o.worker_timeout_ms = 10000;
            o.rest_ms = rest_ms;
        });
        ASSERT_NO_FATAL_FAILURE(Mount());
        PassHandOver();
        dir = Node("/m");
    }
    void TearDown() override
    {
        gfs_test_mono_jump_ms = 0;
    }
    // A new leader waits until the former one's last request has ended.
    static void PassHandOver()
    {
        Jump(6000);
    }
    static void Jump(int64_t ms)
    {
        __atomic_add_fetch(&gfs_test_mono_jump_ms, ms, __ATOMIC_RELAXED);
    }
    // The masters' monotonic clock, in ms.
    static int64_t Now()
    {
        return __atomic_load_n(&gfs_test_mono_jump_ms, __ATOMIC_RELAXED) +
               gfs_clock_mono() / GFS_NS_PER_MS;
    }
    std::string Content(const std::string &name) const
    {
        std::ifstream in(origin.Sub(name), std::ios::binary);
        return in && !std::filesystem::is_directory(origin.Sub(name))
                   ? std::string(std::istreambuf_iterator<char>(in), {})
                   : "-";
    }
    std::string Version(const std::string &name) const
    {
        struct stat st {
        };
        char text[64];
        EXPECT_EQ(stat(origin.Sub(name).c_str(), &st), 0) << name;
        snprintf(text, sizeof(text), "%lld.%09ld-%lld", static_cast<long long>(st.st_mtim.tv_sec),
                 st.st_mtim.tv_nsec, static_cast<long long>(st.st_size));
        return text;
    }
    // Writes a file as a client and its workers do, and closes it. Its number.
    uint64_t WriteFile(uint64_t parent, const std::string &name, const std::string &content)
    {
        const Reply made = edit.Create(parent, name, 7);
        EXPECT_EQ(made.code, 0) << made.text;
        const auto *created = made.As<Goosefs__V1__CreateResponse>();
        const uint64_t writer = created->write->writer;
        contents[writer] = content;
        const Reply closed = edit.WriteProgress(created->info->id, writer,
                                                {.length = content.size(), .closes = true});
        EXPECT_EQ(closed.code, 0) << closed.text;
        return writer;
    }
    struct Task {
        uint64_t inode, writer, mark;
        std::string path, expected;
        uint32_t mode, uid; // 0: the file keeps its own
        bool has_other = false;
        std::string upload = {};
    };
    std::vector<Task> Tasks(uint64_t worker)
    {
        const Reply beat = Beat(worker);
        std::vector<Task> tasks;
        if (beat.code == 0) {
            const auto *answer = beat.As<Goosefs__V1__WorkerHeartbeatResponse>();
            for (size_t i = 0; i < answer->n_uploads; i++) {
                const auto *t = answer->uploads[i];
                tasks.push_back({t->inode_id, t->writer, t->mark, t->path, t->expected,
                                 t->has_mode ? t->mode : 0, t->has_owner ? t->uid : 0,
                                 t->has_other != 0, t->upload});
                ids[t->writer] = t->id;
            }
        }
        return tasks;
    }
    void Report(const Task &task, const std::string &version, int error = 0,
                const std::string &text = "", const char *upload = "")
    {
        Goosefs__V1__ReportUploadRequest q = GOOSEFS__V1__REPORT_UPLOAD_REQUEST__INIT;
        q.upload = const_cast<char *>(upload);
        q.inode_id = task.inode;
        q.mark = task.mark;
        q.version = const_cast<char *>(version.c_str());
        q.error = error;
        q.text = const_cast<char *>(text.c_str());
        const Reply reply = cluster.OnLeader([&](Caller &caller) {
            return caller.Call(goosefs__v1__worker_master__descriptor, "ReportUpload", &q.base);
        });
        EXPECT_EQ(reply.code, 0) << reply.text;
    }
    // As a worker does it, so that the masters know whose it is.
    void Put(const std::string &name, uint64_t writer)
    {
        origin.Write(name, contents[writer]);
        const std::string by = ids[writer] + "/" + Version(name);
        EXPECT_EQ(setxattr(origin.Sub(name).c_str(), "user.goosefs.write", by.data(), by.size(), 0),
                  0);
    }
    // What a worker does with its tasks.
    void Upload(uint64_t worker)
    {
        for (const Task &task : Tasks(worker)) {
            const std::string there =
                std::filesystem::exists(origin.Sub(task.path)) ? Version(task.path) : "";
            if (there != task.expected && Content(task.path) != contents[task.writer]) {
                const bool directory = std::filesystem::is_directory(origin.Sub(task.path));
                Report(task, "", directory ? GFS_EISDIR : GFS_ECHANGED, "the origin has " + there);
                continue;
            }
            Put(task.path, task.writer);
            Report(task, Version(task.path));
        }
    }
    // Also while no leader answers.
    bool IsBehind(const std::string &path)
    {
        const Reply reply = Stat(path);
        return reply.code != 0 || reply.As<Goosefs__V1__GetStatusResponse>()->info->written;
    }
    // Changes that the origin does not have yet.
    uint64_t Unsaved()
    {
        const Goosefs__V1__GetUnsavedRequest q = GOOSEFS__V1__GET_UNSAVED_REQUEST__INIT;
        const Reply reply = OnLeader("GetUnsaved", &q.base);
        return reply.code == 0 ? reply.As<Goosefs__V1__GetUnsavedResponse>()->changes : UINT64_MAX;
    }
    std::string Trouble(const std::string &path)
    {
        const Reply reply = Stat(path);
        return reply.As<Goosefs__V1__GetStatusResponse>()->info->origin_error;
    }

    uint32_t rest_ms = 0;
    uint64_t dir = 0;
    std::map<uint64_t, std::string> contents; // by writer
    std::map<uint64_t, std::string> ids;      // ... and by which id the origin knows the write
};

class Rest : public Follow
{
  protected:
    Rest()
    {
        rest_ms = 60000;
    }
};

} // namespace gfs_test

#endif
