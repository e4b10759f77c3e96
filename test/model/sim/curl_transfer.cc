// One transfer between a simulated thread and the store, with libcurl's callbacks and errors.
#include <algorithm>
#include <cerrno>
#include <cstdio>

#include "curl_handle.h"

namespace sim::curl
{
namespace
{

constexpr Nanos CONNECT_TIME = 500 * MICROSECOND;

std::string method_of(const Options &options)
{
    if (!options.method.empty()) {
        return options.method;
    }
    if (options.has_no_body) {
        return "HEAD";
    }
    if (options.is_upload) {
        return "PUT";
    }
    return options.post_fields != nullptr ? "POST" : "GET";
}

// The line `Name:` removes a header of libcurl's own, and `Name;` sends an empty value.
s3::Fields headers_of(const Options &options)
{
    s3::Fields headers;
    bool has_default_type = options.post_fields != nullptr;

    for (const curl_slist *item = options.headers; item != nullptr; item = item->next) {
        const std::string_view line = item->data;
        const size_t end = line.find_first_of(":;");
        const size_t start = line.find_first_not_of(' ', end + 1);
        std::string name(line.substr(0, end));

        std::ranges::transform(name, name.begin(), [](unsigned char c) { return std::tolower(c); });
        has_default_type = has_default_type && name != "content-type";
        if (start != std::string_view::npos) {
            std::string &value = headers[name];

            value += value.empty() ? "" : ",";
            value += line.substr(start);
        } else if (line.ends_with(';')) {
            headers.try_emplace(name);
        }
    }
    if (has_default_type) {
        headers["content-type"] = "application/x-www-form-urlencoded";
    }
    if (!options.range.empty()) {
        headers["range"] = "bytes=" + options.range;
    }
    return headers;
}

CURLcode check_progress(const Handle &handle)
{
    const Transfer &transfer = handle.transfer;
    const auto &[progress, argument] = handle.options.progress;

    if (handle.options.has_progress && progress != nullptr &&
        progress(argument, 0, transfer.downloaded, handle.options.body_size, transfer.uploaded) !=
            0) {
        return CURLE_ABORTED_BY_CALLBACK;
    }
    return now() >= transfer.deadline ? CURLE_OPERATION_TIMEDOUT : CURLE_OK;
}

// The time of a small piece vanishes in the latency, and is not worth a switch of threads.
CURLcode transmit(const Handle &handle, size_t size)
{
    if (size > CURL_MAX_WRITE_SIZE) {
        sleep(static_cast<Nanos>(size) * s3::TIME_PER_BYTE);
    }
    return check_progress(handle);
}

CURLcode open_connection(Handle &handle, bool reuses)
{
    const auto &[before_request, argument] = handle.options.before_request;
    char no_address[] = "";

    if (!reuses) {
        sleep(CONNECT_TIME);
    }
    if (s3::refuses_connections()) {
        trace("store: {} {}: connection refused", method_of(handle.options), handle.options.url);
        handle.transfer.os_error = ECONNREFUSED;
        return CURLE_COULDNT_CONNECT;
    }
    handle.transfer.has_connected = true;
    if (before_request != nullptr &&
        before_request(argument, no_address, no_address, 0, 0) != CURL_PREREQFUNC_OK) {
        return CURLE_ABORTED_BY_CALLBACK;
    }
    handle.transfer.request_size += static_cast<long>(handle.options.url.size());
    return check_progress(handle);
}

CURLcode send_body(Handle &handle, std::string &body)
{
    const Options &options = handle.options;
    const auto size = static_cast<size_t>(options.body_size);
    CURLcode code = CURLE_OK;

    if (!options.is_upload) {
        body.assign(options.post_fields != nullptr ? options.post_fields : "", size);
        handle.transfer.uploaded = options.body_size;
        return transmit(handle, size);
    }
    body.resize(size);
    for (size_t sent = 0; sent < size && code == CURLE_OK;) {
        const size_t room = std::min(options.upload_buffer, size - sent);
        const size_t got = options.read.function(&body[sent], 1, room, options.read.argument);

        if (got == 0 || got > room) {
            return got == CURL_READFUNC_ABORT ? CURLE_ABORTED_BY_CALLBACK : CURLE_READ_ERROR;
        }
        sent += got;
        handle.transfer.uploaded = static_cast<curl_off_t>(sent);
        code = transmit(handle, got);
    }
    return code;
}

// libcurl calls the progress callback once a second while nothing arrives.
CURLcode await_response(const Handle &handle, s3::Exchange &exchange)
{
    CURLcode code = CURLE_OK;

    while (code == CURLE_OK && !exchange.response && !exchange.is_reset) {
        if (!exchange.waiters.wait(std::min(now() + SECOND, handle.transfer.deadline))) {
            code = check_progress(handle);
        }
    }
    exchange.is_abandoned = true;
    return code == CURLE_OK && exchange.is_reset ? CURLE_RECV_ERROR : code;
}

CURLcode receive(Handle &handle, const s3::Response &response)
{
    const Options &options = handle.options;
    Transfer &transfer = handle.transfer;
    const std::string length = s3::value_of(response.headers, "content-length");

    transfer.status = response.status;
    transfer.headers = response.headers;
    for (auto &[name, value] : transfer.headers) {
        transfer.header_views.push_back(
            {const_cast<char *>(name.c_str()), value.data(), 1, 0, CURLH_HEADER, nullptr});
    }
    for (std::string_view rest = response.body; !rest.empty();) {
        const size_t size = std::min(rest.size(), options.download_buffer);

        transfer.downloaded += static_cast<curl_off_t>(size);
        if (const CURLcode code = transmit(handle, size); code != CURLE_OK) {
            return code;
        }
        // The driver only reads the bytes, so it gets the object's own and no copy.
        if (options.write.function(const_cast<char *>(rest.data()), 1, size,
                                   options.write.argument) != size) {
            return CURLE_WRITE_ERROR;
        }
        rest.remove_prefix(size);
    }
    if (!options.has_no_body && !length.empty() &&
        response.body.size() < s3::parse_number(length)) {
        return CURLE_PARTIAL_FILE;
    }
    return CURLE_OK;
}

CURLcode attempt(Handle &handle, bool reuses)
{
    const Options &options = handle.options;
    std::string body;
    CURLcode code = open_connection(handle, reuses);

    code = code != CURLE_OK ? code : send_body(handle, body);
    if (code != CURLE_OK) {
        return code;
    }

    const auto exchange = std::make_shared<s3::Exchange>();

    exchange->request =
        s3::parse_request(method_of(options), options.url, headers_of(options), std::move(body));
    exchange->sender = current_process();
    s3::submit(exchange);
    code = await_response(handle, *exchange);
    return code == CURLE_OK && exchange->response ? receive(handle, *exchange->response) : code;
}

} // namespace

CURLcode perform(Handle &handle)
{
    const Options &options = handle.options;
    const bool reuses = handle.has_connection && !options.needs_fresh_connection;

    handle.transfer = {};
    handle.transfer.deadline = options.timeout > 0 ? now() + options.timeout : NEVER;

    CURLcode code = attempt(handle, reuses);

    // When a kept connection ends without a response, libcurl sends the request again on a new one
    // and does not tell its caller.
    if (code == CURLE_RECV_ERROR && reuses) {
        const bool is_rewound =
            !options.is_upload ||
            (options.seek.function != nullptr &&
             options.seek.function(options.seek.argument, 0, SEEK_SET) == CURL_SEEKFUNC_OK);

        code = is_rewound ? attempt(handle, false) : CURLE_SEND_FAIL_REWIND;
    }
    handle.has_connection = code == CURLE_OK;
    return code;
}

} // namespace sim::curl
