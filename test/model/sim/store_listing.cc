// ListObjects, in both of its versions.
#include <algorithm>

#include "store_bucket.h"

namespace sim::s3
{
namespace
{

constexpr size_t PAGE_MAX = 1000;
constexpr size_t SHORT_PAGE_MAX = 6;

struct Page {
    std::string objects; // XML
    std::string prefixes;
    std::string last; // key or common prefix
    size_t count = 0;
    bool is_truncated = false;
};

std::string encoded(const Request &request, const std::string &name)
{
    return request.query.contains("encoding-type") ? url_encode(name) : name;
}

std::string start_of(const Request &request)
{
    if (request.query.contains("continuation-token")) {
        return parse_query(request.query.at("continuation-token"))["after"];
    }
    return value_of(request.query, request.query.contains("list-type") ? "start-after" : "marker");
}

Page read_page(const Request &request)
{
    const auto &objects = bucket_state().objects;
    const std::string prefix = value_of(request.query, "prefix");
    const std::string delimiter = value_of(request.query, "delimiter");
    const size_t limit = page_size(request, "max-keys");
    Page page;

    page.last = start_of(request);
    for (auto at = page.last < prefix ? objects.lower_bound(prefix)
                                      : objects.upper_bound(page.last);
         at != objects.end() && at->first.starts_with(prefix); ++at) {
        const auto &[key, object] = *at;
        const size_t cut =
            delimiter.empty() ? std::string::npos : key.find(delimiter, prefix.size());
        const bool is_object = cut == std::string::npos;
        const std::string name = is_object ? key : key.substr(0, cut + delimiter.size());

        if (name == page.last) {
            continue;
        }
        if (page.count == limit) {
            page.is_truncated = limit > 0;
            break;
        }
        if (is_object) {
            page.objects +=
                element("Contents", field("Key", encoded(request, key)) + describe(object) +
                                        field("Size", std::to_string(object.bytes->size())) +
                                        field("StorageClass", "STANDARD"));
        } else {
            page.prefixes += element("CommonPrefixes", field("Prefix", encoded(request, name)));
        }
        page.last = name;
        page.count++;
    }
    return page;
}

} // namespace

// S3 may end a page early. With short pages, other requests change a directory while it is listed.
size_t page_size(const Request &request, const std::string &parameter)
{
    std::optional<bool> &has_short_pages = bucket_state().has_short_pages;
    const std::string wanted = value_of(request.query, parameter);

    if (!has_short_pages) {
        has_short_pages = chance(0.25);
    }

    const size_t most = *has_short_pages ? 1 + random_below(SHORT_PAGE_MAX) : PAGE_MAX;

    return wanted.empty() ? most : std::min<size_t>(most, parse_number(wanted));
}

Response list_objects(const Request &request)
{
    const Page page = read_page(request);
    std::string xml = field("Name", request.bucket) +
                      field("Prefix", encoded(request, value_of(request.query, "prefix"))) +
                      field("KeyCount", std::to_string(page.count)) +
                      field("IsTruncated", page.is_truncated ? "true" : "false");

    if (request.query.contains("encoding-type")) {
        xml += field("EncodingType", "url");
    }
    if (page.is_truncated) {
        xml += request.query.contains("list-type")
                   ? field("NextContinuationToken", "after=" + url_encode(page.last))
                   : field("NextMarker", encoded(request, page.last));
    }
    return xml_response("ListBucketResult", xml + page.objects + page.prefixes);
}

} // namespace sim::s3
