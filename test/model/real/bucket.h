// A bucket of MinIO, which listens on the hub's loopback interface.
//
// A request that may change objects runs alone, and its keys are read back before the next one
// begins. So the observer sees each state of the bucket, and sees it before the product can.
#pragma once

#include <mutex>
#include <shared_mutex>

#include "http.h"
#include "process.h"

namespace real
{

inline const std::string BUCKET_NAME = "bucket";
inline const std::string ACCESS_KEY = "goosefs-test-key";
inline const std::string SECRET_KEY = "goosefs-test-secret";

// The keys whose objects the request may create, replace or delete.
std::vector<std::string> keys_changed_by(const Request &request);

class Bucket final : public model::Bucket
{
  public:
    // Starts MinIO, and create() waits for it.
    explicit Bucket(const Sandbox &sandbox);
    void create();

    // Passes on a request of the product. The caller does not have the turn.
    Response serve(const Request &request);

    void put(const std::string &key, std::string bytes) override;
    void remove(const std::string &key) override;
    void observe(std::function<void(const model::BucketChange &)> observer) override;

  private:
    Response ask_minio(const Request &request);
    Response apply(const Request &request, bool by_other_tool);
    void apply_for_other_tool(const Request &request);
    std::optional<model::Object> read_object(const std::string &key);

    const Sandbox &sandbox_;
    Process minio_;
    std::mutex queue_; // Without it, overlapping reads could keep a change waiting for ever.
    std::shared_mutex mutex_;
    std::map<std::string, model::Object> objects_;
    std::function<void(const model::BucketChange &)> observer_; // guarded by the turn
};

} // namespace real
