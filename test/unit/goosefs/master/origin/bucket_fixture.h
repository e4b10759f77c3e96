// One master with a bucket mounted at /b. The bucket runs in this process and counts its requests.
#ifndef GFS_TEST_MASTER_BUCKET_FIXTURE_H
#define GFS_TEST_MASTER_BUCKET_FIXTURE_H

#include <sys/stat.h>

#include <condition_variable>
#include <mutex>
#include <set>

#include "unit/goosefs/master/inside.h"
#include "unit/goosefs/master/writable_fixture.h"
#include "unit/goosefs/ufs/fake_server.h"

namespace gfs_test
{

// Answers HEAD and ListObjectsV2 with a delimiter, in pages of 1,000. Refuses all writes.
class ListedBucket
{
  public:
    ~ListedBucket()
    {
        Hold(false);
    }
    std::string Endpoint() const
    {
        return server_.Url("");
    }
    void Put(const std::string &key, size_t size = 5)
    {
        const std::lock_guard<std::mutex> lock(mutex_);
        sizes_[key] = size;
    }
    void PutMarker(const std::string &directory, unsigned mode)
    {
        const std::lock_guard<std::mutex> lock(mutex_);
        sizes_[directory + "/"] = 0;
        headers_[directory + "/"] = "\r\nx-amz-meta-mode: " + std::to_string(S_IFDIR | mode);
    }
    void Delete(const std::string &key)
    {
        const std::lock_guard<std::mutex> lock(mutex_);
        sizes_.erase(key);
    }
    // Requests are counted, and then wait.
    void Hold(bool held)
    {
        const std::lock_guard<std::mutex> lock(mutex_);
        held_ = held;
        changed_.notify_all();
    }

    std::atomic<int> reads{0};    // HEADs and listings
    std::atomic<int> listings{0}; // first pages of whole directories
    std::atomic<bool> refuses{false};
    std::atomic<bool> lags{false}; // listings are empty

  private:
    static std::string Query(const std::string &target, const std::string &name)
    {
        const size_t at = target.find(name + "=");
        std::string value;

        for (size_t i = at + name.size() + 1;
             at != std::string::npos && i < target.size() && target[i] != '&'; i++) {
            const bool escaped = target[i] == '%';

            value += escaped ? static_cast<char>(std::stoi(target.substr(i + 1, 2), nullptr, 16))
                             : target[i];
            i += escaped ? 2 : 0;
        }
        return value;
    }
    static std::string ETag(size_t size)
    {
        return "\"" + std::to_string(size) + "\"";
    }
    std::string Page(const std::string &prefix, const std::string &token) const
    {
        std::string body;
        std::string last_directory;
        size_t rows = 0;

        for (auto it = sizes_.lower_bound(token.empty() ? prefix : token);
             it != sizes_.end() && it->first.rfind(prefix, 0) == 0; ++it) {
            const std::string directory =
                it->first.substr(0, it->first.find('/', prefix.size()) + 1);

            if (!directory.empty() && directory == last_directory) {
                continue;
            }
            if (rows++ == 1000) {
                return body + "<IsTruncated>true</IsTruncated><NextContinuationToken>" + it->first +
                       "</NextContinuationToken>";
            }
            last_directory = directory;
            body += !directory.empty()
                        ? "<CommonPrefixes><Prefix>" + directory + "</Prefix></CommonPrefixes>"
                        : "<Contents><Key>" + it->first +
                              "</Key><LastModified>2024-05-19T10:32:11.000Z</LastModified><ETag>" +
                              ETag(it->second) + "</ETag><Size>" + std::to_string(it->second) +
                              "</Size></Contents>";
        }
        return body;
    }
    std::string Answer(const FakeRequest &request)
    {
        const bool lists = request.method == "GET" && !Query(request.path, "list-type").empty();
        const std::string token = Query(request.path, "continuation-token");
        std::unique_lock<std::mutex> lock(mutex_);

        reads += lists || request.method == "HEAD" ? 1 : 0;
        listings += lists && token.empty() && Query(request.path, "max-keys").empty() ? 1 : 0;
        changed_.wait(lock, [&] { return !held_; });
        if (refuses || (!lists && request.method != "HEAD")) {
            return FakeServer::Answer("403 Forbidden", "", "");
        }
        if (lists) {
            return FakeServer::Answer("200 OK", "Content-Type: application/xml\r\n",
                                      "<ListBucketResult>" +
                                          (lags ? "" : Page(Query(request.path, "prefix"), token)) +
                                          "</ListBucketResult>");
        }

        const auto object = sizes_.find(request.path.substr(strlen("/b/")));

        return object == sizes_.end()
                   ? FakeServer::Answer("404 Not Found", "", "")
                   : "HTTP/1.1 200 OK\r\nLast-Modified: Sun, 19 May 2024 10:32:11 GMT\r\nETag: " +
                         ETag(object->second) + headers_[object->first] +
                         "\r\nContent-Length: " + std::to_string(object->second) + "\r\n\r\n";
    }

    std::mutex mutex_;
    std::condition_variable changed_;
    std::map<std::string, size_t> sizes_;
    std::map<std::string, std::string> headers_; // further ones, by key
    bool held_ = false;
    FakeServer server_{[this](const FakeRequest &request) { return Answer(request); }};
};

class BucketMount : public WritableMount
{
  protected:
    using WritableMount::WritableMount;
    using Options = std::map<std::string, std::string>;
    enum Access { kReadOnly, kWritable, kForAll };

    void TearDown() override
    {
        bucket.Hold(false);
        cluster.Stop(1, 0);
        gfs_test_clock_jump_ms = 0;
        gfs_test_mono_jump_ms = 0;
    }
    // Mounts, or replaces the options. With `amend`, other options stay.
    Reply MountBucket(Options options = {}, Access access = kReadOnly, bool amend = false)
    {
        Goosefs__V1__MountRequest q = GOOSEFS__V1__MOUNT_REQUEST__INIT;
        std::vector<Goosefs__V1__KeyValue> pairs(options.size() + 1);
        std::vector<Goosefs__V1__KeyValue *> list;
        std::string path = "/b";

        options["goosefs.underfs.s3.endpoint"] = bucket.Endpoint();
        for (auto &[key, value] : options) {
            list.push_back(&pairs[list.size()]);
            goosefs__v1__key_value__init(list.back());
            list.back()->key = const_cast<char *>(key.c_str());
            list.back()->value = value.data();
        }
        q.path = path.data();
        q.ufs_uri = uri.data();
        q.read_only = access == kReadOnly;
        q.writable = access != kReadOnly;
        q.for_all = access == kForAll;
        q.properties = list.data();
        q.n_properties = list.size();
        q.update = true;
        q.amend = amend;

        std::string id = std::to_string(1000000000000000 + ++mounts); // a retry applies once

        q.operation_id = {id.size(), reinterpret_cast<uint8_t *>(id.data())};
        return OnLeader("Mount", &q.base);
    }
    Caller &master()
    {
        return cluster.At(1);
    }
    // Name by name, as a kernel resolves a path.
    Reply Walk(const std::string &below)
    {
        Reply reply;
        uint64_t dir = Node("/b");

        for (const auto &name : std::filesystem::path(below)) {
            reply = master().Lookup(dir, name);
            if (reply.code != 0) {
                break;
            }
            dir = reply.As<Goosefs__V1__LookupResponse>()->info->id;
        }
        return reply;
    }

    ListedBucket bucket;
    std::string uri = "s3://b/";
};

} // namespace gfs_test

#endif
