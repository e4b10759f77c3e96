// Multipart uploads.
#include "store_bucket.h"

namespace sim::s3
{
namespace
{

constexpr size_t PART_MIN = size_t{5} << 20;
constexpr uint64_t PARTS_MAX = 10000;

std::expected<StoredObject, Response> copy_part(const Request &request)
{
    const auto source = copy_source(request);
    const std::string range = value_of(request.headers, "x-amz-copy-source-range");

    if (!source) {
        return std::unexpected(source.error());
    }

    Bytes bytes = (*source)->bytes;
    std::optional<Md5> md5 = (*source)->md5;

    if (!range.empty()) {
        const auto [first, last] = parse_range(range);

        if (last >= bytes->size() || bytes->size() <= PART_MIN) {
            return std::unexpected(error_response(400, "InvalidArgument"));
        }
        if (last - first + 1 < bytes->size()) {
            bytes = std::make_shared<const std::string>(*bytes, first, last - first + 1);
            md5.reset();
        }
    }
    return new_object(bytes, md5 ? *md5 : md5_of(*bytes));
}

Response upload_part(const Request &request, Upload &upload)
{
    const uint64_t number = parse_number(value_of(request.query, "partNumber"));
    Response response;

    if (number < 1 || number > PARTS_MAX) {
        return error_response(400, "InvalidArgument");
    }
    if (request.operation == Operation::UploadPart) {
        upload.parts[number] = new_object(request.body, request.md5);
        response.headers["etag"] = upload.parts[number].etag;
        return response;
    }

    const auto part = copy_part(request);

    if (!part) {
        return part.error();
    }
    upload.parts[number] = *part;
    return xml_response("CopyPartResult", describe(*part));
}

Response list_parts(const Request &request, const Upload &upload)
{
    const std::string marker = value_of(request.query, "part-number-marker");
    uint64_t last = marker.empty() ? 0 : parse_number(marker);
    auto at = upload.parts.upper_bound(last);
    std::string parts;

    for (size_t left = page_size(request, "max-parts"); left > 0 && at != upload.parts.end();
         left--, ++at) {
        last = at->first;
        parts += element("Part", field("PartNumber", std::to_string(last)) + describe(at->second) +
                                     field("Size", std::to_string(at->second.bytes->size())));
    }
    return xml_response("ListPartsResult",
                        field("NextPartNumberMarker", std::to_string(last)) +
                            field("IsTruncated", at != upload.parts.end() ? "true" : "false") +
                            parts);
}

std::expected<std::vector<const StoredObject *>, Response> named_parts(const Request &request,
                                                                       const Upload &upload)
{
    std::vector<const StoredObject *> parts;
    uint64_t previous = 0;

    for (const std::string_view entry : elements_in(*request.body, "Part")) {
        const uint64_t number = parse_number(field_in(entry, "PartNumber"));
        const auto part = upload.parts.find(number);

        if (number <= previous) {
            return std::unexpected(error_response(400, "InvalidPartOrder"));
        }
        if (part == upload.parts.end() || !etag_matches(field_in(entry, "ETag"), part->second)) {
            return std::unexpected(error_response(400, "InvalidPart"));
        }
        if (!parts.empty() && parts.back()->bytes->size() < PART_MIN) {
            return std::unexpected(error_response(400, "EntityTooSmall"));
        }
        parts.push_back(&part->second);
        previous = number;
    }
    if (parts.empty()) {
        return std::unexpected(error_response(400, "MalformedXML"));
    }
    return parts;
}

Bytes concatenate(const std::vector<const StoredObject *> &parts)
{
    std::string bytes;
    size_t size = 0;

    if (parts.size() == 1) {
        return parts[0]->bytes;
    }
    for (const StoredObject *part : parts) {
        size += part->bytes->size();
    }
    bytes.reserve(size);
    for (const StoredObject *part : parts) {
        bytes += *part->bytes;
    }
    return std::make_shared<const std::string>(std::move(bytes));
}

// As on S3, the object's Last-Modified is the time at which its upload began.
Response complete_upload(const Request &request, const Upload &upload)
{
    const auto parts = named_parts(request, upload);
    StoredObject object = upload.object;
    std::string digests;

    if (!parts) {
        return parts.error();
    }
    if (auto refusal = check_write_conditions(request)) {
        return *refusal;
    }
    for (const StoredObject *part : *parts) {
        digests.append_range(part->md5.value_or(Md5{}));
    }
    object.bytes = concatenate(*parts);
    object.etag = model::format("\"{}-{}\"", tag_for(md5_of(digests)), parts->size());

    Response response = xml_response("CompleteMultipartUploadResult",
                                     field("Key", request.key) + field("ETag", object.etag));

    bucket_state().uploads.erase(request.query.at("uploadId"));
    store_object(request.key, std::move(object));
    return response;
}

} // namespace

Response create_upload(const Request &request)
{
    // The driver has to encode the last three characters.
    const std::string id = model::format("{:016x}+/=", random_below(UINT64_MAX));
    Upload upload;

    upload.key = request.key;
    upload.object.modified = wall_now();
    if (auto refusal = take_attributes(request, upload.object)) {
        return *refusal;
    }
    bucket_state().uploads[id] = std::move(upload);
    return xml_response("InitiateMultipartUploadResult",
                        field("Key", request.key) + field("UploadId", id));
}

Response list_uploads(const Request &request)
{
    std::multimap<std::string, std::string> by_key;
    std::string xml = field("IsTruncated", "false");

    for (const auto &[id, upload] : bucket_state().uploads) {
        if (upload.key.starts_with(value_of(request.query, "prefix"))) {
            by_key.emplace(upload.key, field("UploadId", id) +
                                           field("Initiated", iso_date(upload.object.modified)));
        }
    }
    for (const auto &[key, fields] : by_key) {
        xml += element("Upload", field("Key", key) + fields);
    }
    return xml_response("ListMultipartUploadsResult", xml);
}

Response continue_upload(const Request &request)
{
    auto &uploads = bucket_state().uploads;
    const auto found = uploads.find(request.query.at("uploadId"));

    if (found == uploads.end() || found->second.key != request.key) {
        return error_response(404, "NoSuchUpload");
    }
    switch (request.operation) {
    case Operation::ListParts: return list_parts(request, found->second);
    case Operation::CompleteMultipartUpload: return complete_upload(request, found->second);
    case Operation::AbortMultipartUpload: uploads.erase(found); return {204, {}, {}, {}};
    default: return upload_part(request, found->second);
    }
}

} // namespace sim::s3
