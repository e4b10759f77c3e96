#include "bucket.h"

#include <glob.h>

#include <cstdlib>

#include "turn.h"

namespace real
{
namespace
{

const std::string HOST = "127.0.0.1";
constexpr uint16_t PORT = 9001;
const std::string KEY_PREFIX = "/" + BUCKET_NAME + "/";

// The latest version among the tools of script/lib/tools.sh.
std::string minio_program()
{
    const char *cache = getenv("XDG_CACHE_HOME");
    const char *home = getenv("HOME");
    const std::string pattern =
        (cache != nullptr ? cache : std::string(home ? home : "") + "/.cache") +
        "/goosefs/minio-*/bin/minio";
    glob_t found = {};

    if (glob(pattern.c_str(), 0, nullptr, &found) != 0) {
        fail("MinIO is not installed: run script/setup --for model");
    }
    std::string path = found.gl_pathv[found.gl_pathc - 1];
    globfree(&found);
    return path;
}

// The product escapes only ASCII characters, each by its decimal number.
std::string unescape_xml(std::string text)
{
    for (size_t at = 0; (at = text.find("&#", at)) != std::string::npos; at++) {
        text.replace(at, text.find(';', at) + 1 - at, 1, static_cast<char>(atoi(&text[at + 2])));
    }
    return text;
}

std::vector<std::string> keys_in_xml(const std::string &xml)
{
    constexpr std::string_view TAG = "<Key>";
    std::vector<std::string> keys;

    for (size_t at = 0; (at = xml.find(TAG, at)) != std::string::npos;) {
        at += TAG.size();
        keys.push_back(unescape_xml(xml.substr(at, xml.find('<', at) - at)));
    }
    return keys;
}

bool is_same(const model::Object &one, const model::Object &other)
{
    return *one.bytes == *other.bytes && one.metadata == other.metadata;
}

} // namespace

std::vector<std::string> keys_changed_by(const Request &request)
{
    const std::string path = request.target.substr(0, request.target.find('?'));
    const bool is_of_upload = request.has_parameter("uploadId");

    if (request.method == "POST" && request.has_parameter("delete")) {
        return keys_in_xml(request.body);
    }
    if (path.size() <= KEY_PREFIX.size() || request.has_parameter("tagging")) {
        return {};
    }
    if (request.method == "POST"
            ? is_of_upload
            : (request.method == "PUT" || request.method == "DELETE") && !is_of_upload) {
        return {percent_decode(path.substr(KEY_PREFIX.size()))};
    }
    return {};
}

Bucket::Bucket(const Sandbox &sandbox)
    : sandbox_(sandbox),
      minio_(sandbox, {},
             {minio_program(), "server", "--quiet", "--address", HOST + ":" + std::to_string(PORT),
              ROOT + "/minio"},
             sandbox.open_log("minio").get(),
             {"MINIO_ROOT_USER=" + ACCESS_KEY, "MINIO_ROOT_PASSWORD=" + SECRET_KEY,
              "MINIO_UPDATE=off", "MINIO_BROWSER=off", "HOME=" + ROOT})
{
}

// The bucket is opened to anonymous requests, so that the other tool needs no signatures.
void Bucket::create()
{
    const std::string put =
        "curl -sS --fail-with-body -X PUT --aws-sigv4 aws:amz:us-east-1:s3 -u " + ACCESS_KEY + ":" +
        SECRET_KEY + " -H x-amz-content-sha256:UNSIGNED-PAYLOAD http://" + HOST + ":" +
        std::to_string(PORT) + "/" + BUCKET_NAME;
    const std::string policy = R"({"Version": "2012-10-17", "Statement": [{"Effect": "Allow", )"
                               R"("Principal": "*", "Action": "s3:*", "Resource": "arn:aws:s3:::)" +
                               BUCKET_NAME + R"(*"}]})";

    wait_for("MinIO; see " + sandbox_.log_path("minio"), [] {
        return fetch(HOST, PORT, new_request("GET", "/minio/health/cluster"), model::SECOND)
                   .status == 200;
    });
    run_script(sandbox_, {}, put + "\n" + put + "'?policy=' -d '" + policy + "'");
}

// After a request without an answer, the state of the bucket would be unknown.
Response Bucket::ask_minio(const Request &request)
{
    Response response = fetch(HOST, PORT, request, model::MINUTE);

    if (response.status == 0) {
        fail("MinIO did not answer " + request.method + " " + request.target + "; see " +
             sandbox_.log_path("minio"));
    }
    return response;
}

std::optional<model::Object> Bucket::read_object(const std::string &key)
{
    constexpr std::string_view METADATA = "x-amz-meta-";
    Response response = ask_minio(new_request("GET", KEY_PREFIX + percent_encode(key)));
    model::Object object;

    if (response.status == 404) {
        return std::nullopt;
    }
    if (response.status != 200) {
        fail("MinIO refused to read " + key + ": " + response.body);
    }
    object.bytes = std::make_shared<const std::string>(std::move(response.body));
    for (const auto &[name, value] : response.headers) {
        if (name.starts_with(METADATA)) {
            object.metadata[name.substr(METADATA.size())] = value;
        }
    }
    return object;
}

Response Bucket::apply(const Request &request, bool by_other_tool)
{
    const std::vector<std::string> keys = keys_changed_by(request);
    std::unique_lock queued(queue_);

    if (keys.empty()) {
        const std::shared_lock shared(mutex_);

        queued.unlock();
        return ask_minio(request);
    }

    const std::lock_guard alone(mutex_);
    Response response = ask_minio(request);
    // An object that is written again with the same content is still a new one.
    const bool has_written = request.method == "PUT" && response.status == 200;

    for (const std::string &key : keys) {
        const model::BucketChange change = {key, read_object(key), by_other_tool};
        const auto former = objects_.find(key);

        if (!change.object) {
            if (objects_.erase(key) == 0) {
                continue;
            }
        } else if (has_written || former == objects_.end() ||
                   !is_same(former->second, *change.object)) {
            objects_[key] = *change.object;
        } else {
            continue;
        }

        const Turn turn;
        if (observer_) {
            observer_(change);
        }
    }
    return response;
}

Response Bucket::serve(const Request &request)
{
    return apply(request, false);
}

void Bucket::apply_for_other_tool(const Request &request)
{
    const Yield yield;
    const Response response = apply(request, true);

    sandbox_.note("other tool: " + request.method + " " + request.target);
    if (response.status / 100 != 2) {
        fail("MinIO refused " + request.method + " " + request.target + ": " + response.body);
    }
}

void Bucket::put(const std::string &key, std::string bytes)
{
    apply_for_other_tool(new_request("PUT", KEY_PREFIX + percent_encode(key), std::move(bytes)));
}

void Bucket::remove(const std::string &key)
{
    apply_for_other_tool(new_request("DELETE", KEY_PREFIX + percent_encode(key)));
}

void Bucket::observe(std::function<void(const model::BucketChange &)> observer)
{
    observer_ = std::move(observer);
}

} // namespace real
