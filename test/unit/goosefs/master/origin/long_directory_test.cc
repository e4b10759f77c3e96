// Directories that arrive in pages: readers begin with the first, and memory has one at a time.
#include <algorithm>
#include <atomic>
#include <climits>
#include <condition_variable>
#include <mutex>

#include <gfs/http/http.h>

#include <gfs/base/name.h>

#include "unit/goosefs/master/writable_fixture.h"

using namespace gfs_test;

namespace
{

// A bucket that lists `keys` in pages of three, of which `allowed` may leave.
class Bucket
{
  public:
    Bucket()
    {
        http_ = gfs_http_new();
        gfs_http_route(http_, "/b/", Handle, this);
        gfs_err err = GFS_ERR_INIT;
        EXPECT_EQ(gfs_http_start(http_, "127.0.0.1:0", &err), 0) << err.text;
    }
    ~Bucket()
    {
        Allow(1000000);
        gfs_http_free(http_);
    }
    std::string Endpoint() const
    {
        return "http://127.0.0.1:" + std::to_string(gfs_http_port(http_));
    }
    void Allow(size_t pages)
    {
        std::lock_guard<std::mutex> lock(mutex_);
        allowed_ = pages;
        changed_.notify_all();
    }
    void Set(const std::vector<std::string> &keys)
    {
        std::lock_guard<std::mutex> lock(mutex_);
        keys_ = keys;
        allowed_ = 1000000;
    }

    std::atomic<int> good_heads{INT_MAX}; // further ones fail

  private:
    static void Handle(const gfs_http_request *request, gfs_http_response *response, void *user)
    {
        auto *bucket = static_cast<Bucket *>(user);
        std::unique_lock<std::mutex> lock(bucket->mutex_);
        const char *token = gfs_http_query(request, "continuation-token");
        size_t at = token != nullptr ? std::stoul(token) : 0;
        std::string body = "<ListBucketResult>";

        const char *prefix = gfs_http_query(request, "prefix");
        const auto &keys = bucket->keys_;

        if (const std::string key = request->path + strlen("/b/"); !key.empty()) { // its HEAD
            response->status = bucket->good_heads-- <= 0                       ? 400
                               : std::count(keys.begin(), keys.end(), key) > 0 ? 200
                                                                               : 404;
            response->content_type = "text/plain\r\nETag: \"1\""; // lib/http sets no other header
            gfs_buf_puts(&response->body, "bytes");
            return;
        }
        if (gfs_http_query(request, "max-keys") != nullptr) { // whether there is a directory
            at = keys.size();
        } else if (prefix != nullptr && *prefix != '\0') { // of a directory: it has its marker only
            at = keys.size();
            body +=
                std::find(keys.begin(), keys.end(), prefix) == keys.end()
                    ? ""
                    : "<Contents><Key>" + std::string(prefix) + "</Key><Size>0</Size></Contents>";
        }
        bucket->changed_.wait(lock, [&] { return at / 3 < bucket->allowed_; });
        for (size_t end = at + 3; at < end && at < bucket->keys_.size(); at++) {
            const std::string &key = bucket->keys_[at];
            body += key.back() == '/'
                        ? "<CommonPrefixes><Prefix>" + key + "</Prefix></CommonPrefixes>"
                        : "<Contents><Key>" + key +
                              "</Key><LastModified>2024-05-19T10:32:11.123Z</LastModified>"
                              "<ETag>\"1\"</ETag><Size>5</Size></Contents>";
        }
        if (at < bucket->keys_.size()) {
            body += "<IsTruncated>true</IsTruncated><NextContinuationToken>" + std::to_string(at) +
                    "</NextContinuationToken>";
        }
        body += "</ListBucketResult>";
        response->content_type = "application/xml";
        gfs_buf_append(&response->body, body.data(), body.size());
    }
    gfs_http *http_ = nullptr;
    std::mutex mutex_;
    std::condition_variable changed_;
    std::vector<std::string> keys_;
    size_t allowed_ = 1000000;
};

class LongDirectory : public testing::Test
{
  protected:
    void SetUp() override
    {
        cluster.StartAll();
    }
    Reply MountBucket(bool writable = false)
    {
        return cluster.OnLeader([&](Caller &caller) {
            Goosefs__V1__MountRequest q = GOOSEFS__V1__MOUNT_REQUEST__INIT;
            Goosefs__V1__KeyValue endpoint = GOOSEFS__V1__KEY_VALUE__INIT;
            Goosefs__V1__KeyValue *props[] = {&endpoint};
            std::string url = bucket.Endpoint();

            endpoint.key = const_cast<char *>("goosefs.underfs.s3.endpoint");
            endpoint.value = const_cast<char *>(url.c_str());
            q.path = const_cast<char *>("/b");
            q.ufs_uri = const_cast<char *>("s3://b/");
            q.read_only = !writable;
            q.writable = writable;
            q.properties = props;
            q.n_properties = 1;
            return caller.Fs("Mount", &q.base);
        });
    }
    std::vector<std::string> Names(int64_t interval_ms = -2)
    {
        return cluster.At(cluster.Leader()).Names("/b", false, 0, interval_ms);
    }
    Scratch state;
    Bucket bucket;
    Cluster cluster{1, state.path};
};

using List = std::vector<std::string>;

TEST_F(LongDirectory, IsReadFromItsFirstPageOn)
{
    bucket.Set({"a", "b", "c", "d", "e", "f", "g"});
    bucket.Allow(1);
    Reply mounted = MountBucket();
    ASSERT_EQ(mounted.code, 0) << mounted.text << " although the rest of the root is not listed";

    Caller &leader = cluster.At(cluster.Leader());
    Reply first = leader.List("/b");
    ASSERT_EQ(first.code, 0) << first.text;
    auto *page = first.As<Goosefs__V1__ListStatusResponse>();
    ASSERT_EQ(page->n_entries, 2u) << "all before c";
    EXPECT_STREQ(page->entries[0]->name, "a");
    EXPECT_TRUE(page->more);

    std::thread later([&] { bucket.Allow(1000000); });
    EXPECT_EQ(Names(), (List{"a", "b", "c", "d", "e", "f", "g"}));
    later.join();
}

// A key has 1024 bytes at most, and a directory's ends with a slash.
TEST_F(LongDirectory, RefusesAPathThatIsTooLongForTheBucket)
{
    const Reply mounted = MountBucket(true);
    ASSERT_EQ(mounted.code, 0) << mounted.text;
    Editor edit([&](const char *method, const ProtobufCMessage *q) {
        return cluster.OnLeader([&](Caller &caller) { return caller.Fs(method, q); });
    });
    const Reply stat = cluster.OnLeader([](Caller &caller) { return caller.Stat("/b"); });
    ASSERT_EQ(stat.code, 0) << stat.text;
    uint64_t dir = stat.As<Goosefs__V1__GetStatusResponse>()->info->node;
    uint64_t above = 0;
    for (int i = 0; i < 4; i++) {
        above = dir;
        const Reply made = edit.MakeDirectory(dir, std::string(255, 'n'));
        ASSERT_EQ(made.code, 0) << i << ": " << made.text;
        dir = made.As<Goosefs__V1__CreateResponse>()->info->id;
    }
    EXPECT_EQ(edit.MakeDirectory(dir, "x").code, GFS_ENAMETOOLONG);
    EXPECT_EQ(edit.Create(dir, "x").code, GFS_ENAMETOOLONG);
    const Reply file = edit.Create(stat.As<Goosefs__V1__GetStatusResponse>()->info->node, "f");
    ASSERT_EQ(file.code, 0);
    const uint64_t id = file.As<Goosefs__V1__CreateResponse>()->info->id;
    EXPECT_EQ(edit.HardLink(id, dir, "x").code, GFS_ENAMETOOLONG);
    EXPECT_EQ(
        edit.Rename(stat.As<Goosefs__V1__GetStatusResponse>()->info->node, "f", dir, "x").code,
        GFS_ENAMETOOLONG);

    // An open file is removed by a rename to a longer name.
    dir = edit.MakeDirectory(above, std::string(250, 'n'))
              .As<Goosefs__V1__CreateResponse>()
              ->info->id;
    const Reply open = edit.Create(dir, "x");
    ASSERT_EQ(open.code, 0) << open.text;
    char hidden[GFS_NAME_HIDDEN_SIZE];
    gfs_name_hidden(open.As<Goosefs__V1__CreateResponse>()->info->id, hidden);
    EXPECT_EQ(edit.Rename(dir, "x", dir, hidden).code, 0);
}

TEST_F(LongDirectory, KeepsADirectoryWhoseNameIsAFileToo)
{
    bucket.Set({"a", "a-1", "a-2", "a-3", "a-4", "a/", "b"});
    ASSERT_EQ(MountBucket().code, 0);
    EXPECT_EQ(Names(), (List{"a", "a-1", "a-2", "a-3", "a-4", "b"}));

    Caller &leader = cluster.At(cluster.Leader());
    Reply before = leader.Stat("/b/a");
    ASSERT_EQ(before.code, 0) << before.text;
    EXPECT_TRUE(before.As<Goosefs__V1__GetStatusResponse>()->info->directory);
    EXPECT_EQ(Names(0), (List{"a", "a-1", "a-2", "a-3", "a-4", "b"}));
    EXPECT_EQ(leader.Stat("/b/a").As<Goosefs__V1__GetStatusResponse>()->info->id,
              before.As<Goosefs__V1__GetStatusResponse>()->info->id)
        << "another listing is no new directory";

    bucket.Set({"a", "a-1", "a-2", "a-3", "b"});
    EXPECT_EQ(Names(0), (List{"a", "a-1", "a-2", "a-3", "b"}));
    EXPECT_FALSE(leader.Stat("/b/a").As<Goosefs__V1__GetStatusResponse>()->info->directory);
}

TEST_F(LongDirectory, AnObjectIsThereWhenTheDirectoryOfItsNameIsGone)
{
    bucket.Set({"a/", "b"});
    ASSERT_EQ(MountBucket().code, 0);
    ASSERT_EQ(Names(), (List{"a", "b"}));

    Caller &leader = cluster.At(cluster.Leader());
    bucket.Set({"a", "b"});
    EXPECT_NE(leader.List("/b/a").code, 0) << "it is no directory any more";
    ASSERT_EQ(Names(), (List{"a", "b"}));
    EXPECT_FALSE(leader.Stat("/b/a").As<Goosefs__V1__GetStatusResponse>()->info->directory);
}

TEST_F(LongDirectory, AnErrorOfTheOriginDoesNotSayThatADirectoryIsGone)
{
    bucket.Set({"a/", "b"});
    ASSERT_EQ(MountBucket().code, 0);
    ASSERT_EQ(Names(), (List{"a", "b"}));

    Caller &leader = cluster.At(cluster.Leader());
    bucket.Set({"b"});
    bucket.good_heads = 1; // that of the listing
    EXPECT_EQ(leader.List("/b/a").code, GFS_EPROTO);
    bucket.good_heads = INT_MAX;
    EXPECT_EQ(leader.List("/b/a").code, GFS_ENOENT);
}

TEST_F(LongDirectory, LosesWhatNoPageShows)
{
    bucket.Set({"a", "b", "c", "d", "e", "f", "g", "h"});
    ASSERT_EQ(MountBucket().code, 0);
    ASSERT_EQ(Names().size(), 8u);
    bucket.Set({"b", "c", "d", "f", "g"});
    // A refresh shares a listing that is still being recorded, and the first one may be.
    EXPECT_TRUE(Eventually([&] { return Names(0) == List{"b", "c", "d", "f", "g"}; }));
}

} // namespace
