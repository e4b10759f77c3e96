// Requests and responses of S3, and the encodings that they use.
#pragma once

#include <array>

#include "kernel.h"

namespace sim::s3
{

using Bytes = std::shared_ptr<const std::string>;
using Fields = std::map<std::string, std::string>; // the names of headers are in lower case
using Md5 = std::array<unsigned char, 16>;

enum class Operation : uint8_t {
    GetObject,
    HeadObject,
    PutObject,
    CopyObject,
    DeleteObject,
    DeleteObjects,
    ListObjects,
    CompleteMultipartUpload,
    CreateMultipartUpload,
    UploadPart,
    UploadPartCopy,
    ListParts,
    ListMultipartUploads,
    AbortMultipartUpload,
    GetObjectTagging,
    GetObjectLockConfiguration,
    HeadBucket,
};

// Sets of operations.
constexpr unsigned bit(Operation operation)
{
    return 1U << static_cast<unsigned>(operation);
}

constexpr unsigned ALL = ~0U;
constexpr unsigned COPIES = bit(Operation::CopyObject) | bit(Operation::UploadPartCopy);
constexpr unsigned COMPLETES = bit(Operation::CompleteMultipartUpload);
constexpr unsigned DELETES = bit(Operation::DeleteObject) | bit(Operation::DeleteObjects);
constexpr unsigned CHANGES =
    bit(Operation::PutObject) | bit(Operation::CopyObject) | COMPLETES | DELETES;
constexpr unsigned WRITES = CHANGES | COPIES | bit(Operation::CreateMultipartUpload) |
                            bit(Operation::UploadPart) | bit(Operation::AbortMultipartUpload);
constexpr unsigned DOWNLOADS =
    bit(Operation::GetObject) | bit(Operation::ListObjects) | bit(Operation::ListParts);

struct Request {
    Operation operation = Operation::GetObject;
    std::string line; // method and target, for the trace
    std::string bucket;
    std::string key;
    Fields query;
    Fields headers;
    Bytes body;
    Md5 md5{}; // of the body
};

struct Response {
    int status = 200;
    Fields headers;
    Bytes owner; // keeps `body` alive
    std::string_view body;
};

// Ends the run if the URL, the operation, a parameter or a header of S3 is not implemented.
Request parse_request(std::string_view method, std::string_view url, Fields headers,
                      std::string body);

Response xml_response(std::string_view root, std::string_view content);
Response error_response(int status, std::string_view code);

std::string value_of(const Fields &fields, const std::string &name); // empty if it is missing
uint64_t parse_number(std::string_view digits);
Fields parse_query(std::string_view query);
std::string url_decode(std::string_view text);
std::string url_encode(std::string_view text); // as S3 does in listings: a space is `+`

std::string element(std::string_view name, std::string_view content); // the content is XML
std::string field(std::string_view name, std::string_view text);      // the text gets escaped
// The contents of all elements of that name, which have no attributes and do not nest.
std::vector<std::string_view> elements_in(std::string_view xml, std::string_view name);
std::string field_in(std::string_view xml, std::string_view name);

Md5 md5_of(std::string_view bytes);
std::string hex(const Md5 &md5);
std::string base64(const Md5 &md5);
std::string http_date(Nanos wall);
std::string iso_date(Nanos wall);

} // namespace sim::s3
