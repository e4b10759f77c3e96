#include "store_bucket.h"

#include <algorithm>

#include "store.h"

namespace sim::s3
{
namespace
{

constexpr std::string_view METADATA_PREFIX = "x-amz-meta-";
constexpr size_t METADATA_MAX = 2048;
constexpr size_t KEY_MAX = 1024;
constexpr size_t BATCH_MAX = 1000;

constexpr std::string_view STORED_HEADERS[] = {
    "cache-control",       "content-disposition",
    "content-encoding",    "content-language",
    "content-type",        "expires",
    "x-amz-storage-class", "x-amz-server-side-encryption",
};

const StoredObject *find_object(const std::string &key)
{
    const auto found = bucket_state().objects.find(key);

    return found != bucket_state().objects.end() ? &found->second : nullptr;
}

void publish(const std::string &key, std::optional<model::Object> object, bool by_other_tool)
{
    model::BucketChange change = by_other_tool ? model::BucketChange{} : bucket_state().cause;

    change.key = key;
    change.object = std::move(object);
    change.by_other_tool = by_other_tool;
    for (const auto &observer : bucket_state().observers) {
        observer(change);
    }
}

Response get_object(const Request &request)
{
    const StoredObject *object = find_object(request.key);
    const std::string match = value_of(request.headers, "if-match");
    const std::string range = value_of(request.headers, "range");

    if (object == nullptr) {
        return error_response(404, "NoSuchKey");
    }
    if (!match.empty() && !etag_matches(match, *object)) {
        return error_response(412, "PreconditionFailed");
    }

    Response response{200, object->headers, object->bytes, *object->bytes};
    const uint64_t size = response.body.size();

    response.headers["etag"] = object->etag;
    response.headers["last-modified"] = http_date(object->modified);
    if (!object->tags.empty()) {
        response.headers["x-amz-tagging-count"] = std::to_string(object->tags.size());
    }
    if (etag_matches(value_of(request.headers, "if-none-match"), *object)) {
        response.status = 304;
        response.body = {};
    } else if (!range.empty()) {
        const auto [first, wanted_last] = parse_range(range);
        const uint64_t last = std::min(wanted_last, size - 1);

        if (first >= size) {
            return error_response(416, "InvalidRange");
        }
        response.status = 206;
        response.headers["content-range"] = model::format("bytes {}-{}/{}", first, last, size);
        response.body = response.body.substr(first, last - first + 1);
    }
    return response;
}

Response get_tagging(const Request &request)
{
    const StoredObject *object = find_object(request.key);
    std::string tags;

    if (object == nullptr) {
        return error_response(404, "NoSuchKey");
    }
    for (const auto &[name, value] : object->tags) {
        tags += element("Tag", field("Key", name) + field("Value", value));
    }
    return xml_response("Tagging", element("TagSet", tags));
}

Response put_object(const Request &request)
{
    StoredObject object = new_object(request.body, request.md5);
    Response response;

    if (auto refusal = take_attributes(request, object)) {
        return *refusal;
    }
    if (auto refusal = check_write_conditions(request)) {
        return *refusal;
    }
    response.headers["etag"] = object.etag;
    store_object(request.key, std::move(object));
    return response;
}

Response copy_object(const Request &request)
{
    const auto found = copy_source(request);

    if (!found) {
        return found.error();
    }

    const StoredObject &source = **found;
    const bool replaces = value_of(request.headers, "x-amz-metadata-directive") == "REPLACE";
    // The copy of a multipart object has one part, and so another ETag.
    StoredObject copy = new_object(source.bytes, source.md5 ? *source.md5 : md5_of(*source.bytes));

    if (!replaces && &source == find_object(request.key)) {
        return error_response(400, "InvalidRequest");
    }
    if (auto refusal = take_attributes(request, copy)) {
        return *refusal;
    }
    if (auto refusal = check_write_conditions(request)) {
        return *refusal;
    }
    if (!replaces) {
        copy.headers = source.headers;
    }
    if (value_of(request.headers, "x-amz-tagging-directive") != "REPLACE") {
        copy.tags = source.tags;
    }

    Response response = xml_response("CopyObjectResult", describe(copy));

    store_object(request.key, std::move(copy));
    return response;
}

Response delete_object(const Request &request)
{
    if (auto refusal = check_write_conditions(request)) {
        return *refusal;
    }
    remove_object(request.key);
    return {204, {}, {}, {}};
}

Response delete_objects(const Request &request)
{
    const auto entries = elements_in(*request.body, "Object");
    const bool is_quiet = field_in(*request.body, "Quiet") == "true";
    std::string results;

    if (!request.headers.contains("content-md5")) {
        return error_response(400, "InvalidRequest");
    }
    if (entries.empty() || entries.size() > BATCH_MAX) {
        return error_response(400, "MalformedXML");
    }
    for (const std::string_view entry : entries) {
        const std::string key = field_in(entry, "Key");
        const std::string etag = enforces_conditions() ? field_in(entry, "ETag") : "";
        const StoredObject *object = find_object(key);

        if (etag.empty() || (object != nullptr && etag_matches(etag, *object))) {
            remove_object(key);
            results += is_quiet ? "" : element("Deleted", field("Key", key));
        } else {
            const char *code = object != nullptr ? "PreconditionFailed" : "NoSuchKey";

            results += element("Error", field("Key", key) + field("Code", code));
        }
    }
    return xml_response("DeleteResult", results);
}

} // namespace

BucketState &bucket_state()
{
    static BucketState state;

    return state;
}

Response execute(const Request &request)
{
    const std::string digest = value_of(request.headers, "content-md5");

    if (request.bucket != STORE_BUCKET) {
        return error_response(404, "NoSuchBucket");
    }
    if (request.key.size() > KEY_MAX) {
        return error_response(400, "KeyTooLongError");
    }
    if (!digest.empty() && digest != base64(request.md5)) {
        return error_response(400, "BadDigest");
    }
    switch (request.operation) {
    case Operation::GetObject:
    case Operation::HeadObject: return get_object(request);
    case Operation::GetObjectTagging: return get_tagging(request);
    case Operation::PutObject: return put_object(request);
    case Operation::CopyObject: return copy_object(request);
    case Operation::DeleteObject: return delete_object(request);
    case Operation::DeleteObjects: return delete_objects(request);
    case Operation::ListObjects: return list_objects(request);
    case Operation::CreateMultipartUpload: return create_upload(request);
    case Operation::ListMultipartUploads: return list_uploads(request);
    case Operation::HeadBucket: return {};
    case Operation::GetObjectLockConfiguration:
        return error_response(404, "ObjectLockConfigurationNotFoundError");
    default: return continue_upload(request);
    }
}

StoredObject new_object(Bytes bytes, const Md5 &md5)
{
    return {std::move(bytes), md5, '"' + tag_for(md5) + '"', wall_now(), {}, {}};
}

void store_object(const std::string &key, StoredObject object, bool by_other_tool)
{
    model::Object seen{object.bytes, {}};

    for (const auto &[name, value] : object.headers) {
        if (name.starts_with(METADATA_PREFIX)) {
            seen.metadata[name.substr(METADATA_PREFIX.size())] = value;
        }
    }
    object.headers.try_emplace("content-type", "binary/octet-stream");
    object.headers.try_emplace("x-amz-server-side-encryption",
                               store_kind == model::Origin::S3WithOpaqueTags ? "aws:kms"
                                                                             : "AES256");
    bucket_state().objects[key] = std::move(object);
    publish(key, std::move(seen), by_other_tool);
}

void remove_object(const std::string &key, bool by_other_tool)
{
    if (bucket_state().objects.erase(key) > 0) {
        publish(key, std::nullopt, by_other_tool);
    }
}

bool enforces_conditions()
{
    return store_kind != model::Origin::S3WithoutConditions;
}

std::string tag_for(const Md5 &md5)
{
    if (store_kind != model::Origin::S3WithOpaqueTags) {
        return hex(md5);
    }
    return hex(md5_of(std::to_string(random_below(UINT64_MAX))));
}

std::string source_key(const Request &request)
{
    const std::string path = url_decode(value_of(request.headers, "x-amz-copy-source"));
    const std::string root = model::format("{}{}/", path.starts_with('/') ? "/" : "", STORE_BUCKET);

    return path.starts_with(root) ? path.substr(root.size()) : "";
}

bool etag_matches(std::string_view given, const StoredObject &object)
{
    const std::string_view etag = object.etag;

    return given == "*" || given == etag || given == etag.substr(1, etag.size() - 2);
}

std::string describe(const StoredObject &object)
{
    return field("LastModified", iso_date(object.modified)) + field("ETag", object.etag);
}

std::optional<Response> check_write_conditions(const Request &request)
{
    const StoredObject *object = find_object(request.key);
    const std::string match = value_of(request.headers, "if-match");
    const std::string none_match = value_of(request.headers, "if-none-match");

    if (!enforces_conditions()) {
        return std::nullopt;
    }
    if (!none_match.empty() && none_match != "*") {
        return error_response(501, "NotImplemented");
    }
    if (object == nullptr) {
        return match.empty() ? std::nullopt : std::optional(error_response(404, "NoSuchKey"));
    }
    if (!none_match.empty() || (!match.empty() && !etag_matches(match, *object))) {
        return error_response(412, "PreconditionFailed");
    }
    return std::nullopt;
}

std::optional<Response> take_attributes(const Request &request, StoredObject &object)
{
    size_t metadata_size = 0;

    for (const auto &[name, value] : request.headers) {
        const bool is_metadata = name.starts_with(METADATA_PREFIX);

        if (is_metadata || std::ranges::contains(STORED_HEADERS, name)) {
            object.headers[name] = value;
        }
        metadata_size += is_metadata ? name.size() - METADATA_PREFIX.size() + value.size() : 0;
    }
    object.tags = parse_query(value_of(request.headers, "x-amz-tagging"));
    if (metadata_size > METADATA_MAX) {
        return error_response(400, "MetadataTooLarge");
    }
    return std::nullopt;
}

std::expected<const StoredObject *, Response> copy_source(const Request &request)
{
    const std::string key = source_key(request);
    const std::string match = value_of(request.headers, "x-amz-copy-source-if-match");

    if (key.empty()) {
        return std::unexpected(error_response(404, "NoSuchBucket"));
    }

    const StoredObject *source = find_object(key);

    if (source == nullptr) {
        return std::unexpected(error_response(404, "NoSuchKey"));
    }
    if (enforces_conditions() && !match.empty() && !etag_matches(match, *source)) {
        return std::unexpected(error_response(412, "PreconditionFailed"));
    }
    return source;
}

std::pair<uint64_t, uint64_t> parse_range(std::string_view range)
{
    constexpr std::string_view UNIT = "bytes=";
    const size_t dash = range.find('-');

    if (!range.starts_with(UNIT) || dash == std::string_view::npos) {
        unsupported(model::format("the range '{}'", range));
    }

    const uint64_t first = parse_number(range.substr(UNIT.size(), dash - UNIT.size()));
    const uint64_t last = range.ends_with('-') ? UINT64_MAX : parse_number(range.substr(dash + 1));

    if (last < first) {
        unsupported(model::format("the range '{}'", range));
    }
    return {first, last};
}

} // namespace sim::s3
