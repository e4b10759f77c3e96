// The contents of the bucket, and the operations of S3 on them. Each operation is atomic.
#pragma once

#include <expected>
#include <optional>

#include "store_message.h"

namespace sim::s3
{

// An object, or a part of an upload.
struct StoredObject {
    Bytes bytes;
    std::optional<Md5> md5; // none for the result of a multipart upload
    std::string etag;       // in quotes
    Nanos modified = 0;
    Fields headers; // those that a GET returns as they were written
    Fields tags;
};

struct Upload {
    std::string key;
    StoredObject object; // without bytes and ETag
    std::map<uint64_t, StoredObject> parts;
};

struct BucketState {
    std::map<std::string, StoredObject> objects;
    std::map<std::string, Upload> uploads; // by id
    std::vector<std::function<void(const model::BucketChange &)>> observers;
    std::optional<bool> has_short_pages;
    model::BucketChange cause; // what the changes of the present request have in common
};

BucketState &bucket_state();
Response execute(const Request &request);

// ---- store_bucket.cc: what the operations share ----

StoredObject new_object(Bytes bytes, const Md5 &md5);
void store_object(const std::string &key, StoredObject object, bool by_other_tool = false);
void remove_object(const std::string &key, bool by_other_tool = false);

bool enforces_conditions(); // of changes
// What the ETag of new bytes is made from: their MD5, unless the store's tags are opaque.
std::string tag_for(const Md5 &md5);
std::string source_key(const Request &request); // empty unless it is a copy within the bucket
bool etag_matches(std::string_view given, const StoredObject &object);
std::string describe(const StoredObject &object); // its LastModified and ETag, as XML

// These return the refusal, if there is one.
std::optional<Response> check_write_conditions(const Request &request);
std::optional<Response> take_attributes(const Request &request, StoredObject &object);
std::expected<const StoredObject *, Response> copy_source(const Request &request);

// The first and last byte of `bytes=FIRST-[LAST]`.
std::pair<uint64_t, uint64_t> parse_range(std::string_view range);

// ---- store_listing.cc ----

// How many entries this page gets, if the request limits them with that parameter.
size_t page_size(const Request &request, const std::string &parameter);
Response list_objects(const Request &request);

// ---- store_multipart.cc ----

Response create_upload(const Request &request);
Response list_uploads(const Request &request);
Response continue_upload(const Request &request); // any operation that names an upload

} // namespace sim::s3
