#include "store_message.h"

// EVP takes locks that a preempted thread may hold, and an event must not block. MD5() takes none.
#define OPENSSL_SUPPRESS_DEPRECATED
#include <openssl/evp.h>
#include <openssl/md5.h>

#include <algorithm>
#include <charconv>
#include <chrono>
#include <ranges>

#include "store.h"

namespace sim::s3
{
namespace
{

struct Route {
    Operation operation;
    std::string_view method;
    bool has_key;
    std::string_view selector;   // the parameter or header that tells it from the routes below it
    std::string_view parameters; // all that it takes
};

constexpr Route ROUTES[] = {
    {Operation::ListParts, "GET", true, "uploadId", "uploadId max-parts part-number-marker"},
    {Operation::GetObjectTagging, "GET", true, "tagging", "tagging"},
    {Operation::GetObject, "GET", true, "", ""},
    {Operation::ListMultipartUploads, "GET", false, "uploads", "uploads prefix"},
    {Operation::GetObjectLockConfiguration, "GET", false, "object-lock", "object-lock"},
    // S3 ignores `metadata`, which is an extension of MinIO.
    {Operation::ListObjects, "GET", false, "",
     "list-type prefix delimiter max-keys continuation-token start-after marker encoding-type "
     "metadata"},
    {Operation::HeadObject, "HEAD", true, "", ""},
    {Operation::HeadBucket, "HEAD", false, "", ""},
    {Operation::UploadPart, "PUT", true, "uploadId", "uploadId partNumber"},
    {Operation::CopyObject, "PUT", true, "x-amz-copy-source", ""},
    {Operation::PutObject, "PUT", true, "", ""},
    {Operation::CreateMultipartUpload, "POST", true, "uploads", "uploads"},
    {Operation::CompleteMultipartUpload, "POST", true, "uploadId", "uploadId"},
    {Operation::DeleteObjects, "POST", false, "delete", "delete"},
    {Operation::AbortMultipartUpload, "DELETE", true, "uploadId", "uploadId"},
    {Operation::DeleteObject, "DELETE", true, "", ""},
};

constexpr std::string_view KNOWN_HEADERS =
    "x-amz-date x-amz-content-sha256 if-match if-none-match x-amz-security-token x-amz-copy-source "
    "x-amz-copy-source-if-match x-amz-copy-source-range x-amz-metadata-directive x-amz-tagging "
    "x-amz-tagging-directive x-amz-storage-class x-amz-server-side-encryption";

constexpr std::pair<std::string_view, char> ENTITIES[] = {
    {"&amp;", '&'}, {"&lt;", '<'}, {"&gt;", '>'}, {"&quot;", '"'}, {"&apos;", '\''},
};

bool has_word(std::string_view words, std::string_view word)
{
    return std::ranges::any_of(std::views::split(words, ' '),
                               [&](auto each) { return std::string_view(each) == word; });
}

std::pair<std::string_view, std::string_view> split_at(std::string_view text, char separator)
{
    const size_t at = text.find(separator);

    return {text.substr(0, at), at == std::string_view::npos ? "" : text.substr(at + 1)};
}

Operation operation_of(std::string_view method, const Request &request)
{
    const auto *route = std::ranges::find_if(ROUTES, [&](const Route &each) {
        const std::string selector(each.selector);

        return each.method == method && each.has_key != request.key.empty() &&
               (selector.empty() || request.query.contains(selector) ||
                request.headers.contains(selector));
    });

    if (route == std::end(ROUTES) ||
        !std::ranges::all_of(std::views::keys(request.query),
                             [&](const auto &name) { return has_word(route->parameters, name); })) {
        unsupported("the S3 request " + request.line);
    }
    if (route->operation == Operation::UploadPart &&
        request.headers.contains("x-amz-copy-source")) {
        return Operation::UploadPartCopy;
    }
    return route->operation;
}

std::string unescape(std::string_view xml)
{
    std::string text;

    while (!xml.empty()) {
        if (xml[0] != '&') {
            text += xml[0];
            xml.remove_prefix(1);
            continue;
        }
        if (xml.starts_with("&#")) { // The driver writes these only for ASCII.
            const auto [digits, rest] = split_at(xml.substr(2), ';');

            text += static_cast<char>(parse_number(digits));
            xml = rest;
            continue;
        }

        const auto *entity = std::ranges::find_if(
            ENTITIES, [&](const auto &each) { return xml.starts_with(each.first); });

        if (entity == std::end(ENTITIES)) {
            unsupported(model::format("the XML entity at '{}'", xml));
        }
        text += entity->second;
        xml.remove_prefix(entity->first.size());
    }
    return text;
}

std::chrono::sys_seconds whole_seconds(Nanos wall)
{
    return std::chrono::sys_seconds(std::chrono::seconds(wall / SECOND));
}

} // namespace

Request parse_request(std::string_view method, std::string_view url, Fields headers,
                      std::string body)
{
    const std::string root = std::string(STORE_ENDPOINT) + "/";

    if (!url.starts_with(root)) {
        unsupported(model::format("a request to {}, which is not the store", url));
    }

    const auto [path, query] = split_at(url.substr(root.size()), '?');
    const auto [bucket, key] = split_at(path, '/');
    Request request;

    request.line = model::format("{} /{}", method, url.substr(root.size()));
    request.bucket = bucket;
    request.key = url_decode(key);
    request.query = parse_query(query);
    request.headers = std::move(headers);
    request.md5 = md5_of(body);
    request.body = std::make_shared<const std::string>(std::move(body));
    request.operation = operation_of(method, request);
    for (const auto &[name, value] : request.headers) {
        if ((name.starts_with("x-amz-") || name.starts_with("if-")) &&
            !name.starts_with("x-amz-meta-") && !has_word(KNOWN_HEADERS, name)) {
            unsupported(model::format("the header {} of {}", name, request.line));
        }
    }
    return request;
}

Response xml_response(std::string_view root, std::string_view content)
{
    const auto body = std::make_shared<const std::string>(
        "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n" + element(root, content));

    return {200, {{"content-type", "application/xml"}}, body, *body};
}

Response error_response(int status, std::string_view code)
{
    Response response = xml_response("Error", field("Code", code));

    response.status = status;
    return response;
}

std::string value_of(const Fields &fields, const std::string &name)
{
    const auto found = fields.find(name);

    return found != fields.end() ? found->second : "";
}

uint64_t parse_number(std::string_view digits)
{
    uint64_t number = 0;
    const auto result = std::from_chars(digits.data(), digits.data() + digits.size(), number);

    if (result.ec != std::errc() || result.ptr != digits.data() + digits.size()) {
        unsupported(model::format("'{}' as a number in an S3 request", digits));
    }
    return number;
}

Fields parse_query(std::string_view query)
{
    std::string spaced(query);
    Fields fields;

    std::ranges::replace(spaced, '+', ' ');
    for (const auto parameter : std::views::split(spaced, '&')) {
        const auto [name, value] = split_at(std::string_view(parameter), '=');

        fields[url_decode(name)] = url_decode(value);
    }
    return fields;
}

std::string url_decode(std::string_view text)
{
    std::string decoded;

    for (size_t i = 0; i < text.size(); i++) {
        auto byte = static_cast<unsigned char>(text[i]);

        if (byte == '%' && i + 2 < text.size()) {
            std::from_chars(text.data() + i + 1, text.data() + i + 3, byte, 16);
            i += 2;
        }
        decoded += static_cast<char>(byte);
    }
    return decoded;
}

std::string url_encode(std::string_view text)
{
    std::string encoded;

    for (const char c : text) {
        const auto byte = static_cast<unsigned char>(c);

        if (std::isalnum(byte) != 0 || std::string_view("/-_.*").contains(c)) {
            encoded += c;
        } else {
            encoded += c == ' ' ? "+" : model::format("%{:02X}", byte);
        }
    }
    return encoded;
}

std::string element(std::string_view name, std::string_view content)
{
    return model::format("<{0}>{1}</{0}>", name, content);
}

std::string field(std::string_view name, std::string_view text)
{
    std::string xml;

    for (const char c : text) {
        const auto *entity =
            std::ranges::find_if(ENTITIES, [&](const auto &each) { return each.second == c; });

        xml += entity != std::end(ENTITIES) ? entity->first : std::string_view(&c, 1);
    }
    return element(name, xml);
}

std::vector<std::string_view> elements_in(std::string_view xml, std::string_view name)
{
    const std::string open = model::format("<{}>", name);
    const std::string close = model::format("</{}>", name);
    std::vector<std::string_view> contents;

    for (size_t at = xml.find(open); at != std::string_view::npos; at = xml.find(open, at)) {
        at += open.size();
        contents.push_back(xml.substr(at, xml.find(close, at) - at));
    }
    return contents;
}

std::string field_in(std::string_view xml, std::string_view name)
{
    const auto contents = elements_in(xml, name);

    return contents.empty() ? "" : unescape(contents[0]);
}

Md5 md5_of(std::string_view bytes)
{
    Md5 md5;

    MD5(reinterpret_cast<const unsigned char *>(bytes.data()), bytes.size(), md5.data());
    return md5;
}

std::string hex(const Md5 &md5)
{
    std::string text;

    for (const unsigned byte : md5) {
        text += "0123456789abcdef"[byte / 16];
        text += "0123456789abcdef"[byte % 16];
    }
    return text;
}

std::string base64(const Md5 &md5)
{
    char text[25];

    EVP_EncodeBlock(reinterpret_cast<unsigned char *>(text), md5.data(), sizeof(md5));
    return text;
}

std::string http_date(Nanos wall)
{
    return model::format("{:%a, %d %b %Y %T} GMT", whole_seconds(wall));
}

std::string iso_date(Nanos wall)
{
    return model::format("{:%FT%T}.000Z", whole_seconds(wall));
}

} // namespace sim::s3
