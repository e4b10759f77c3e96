// Replaces the functions of libcurl that have to do with transfers. Those for URLs, lists, dates and
// escaping stay libcurl's, and need no initialization.
#include <strings.h>

#include <cstdarg>

#include "curl_handle.h"
#include "file.h"

using sim::curl::Handle;
using sim::curl::Options;

namespace
{

template <typename Value> void take(Value &value, va_list arguments)
{
    value = va_arg(arguments, Value);
}

void take(std::string &text, va_list arguments)
{
    const char *given = va_arg(arguments, const char *);

    text = given != nullptr ? given : "";
}

void take(bool &flag, va_list arguments)
{
    flag = va_arg(arguments, long) != 0;
}

void set_option(Options &options, CURLoption option, va_list arguments)
{
    switch (option) {
    case CURLOPT_URL: return take(options.url, arguments);
    case CURLOPT_CUSTOMREQUEST: return take(options.method, arguments);
    case CURLOPT_RANGE: return take(options.range, arguments);
    case CURLOPT_HTTPHEADER: return take(options.headers, arguments);
    case CURLOPT_NOBODY: return take(options.has_no_body, arguments);
    case CURLOPT_UPLOAD: return take(options.is_upload, arguments);
    case CURLOPT_FRESH_CONNECT: return take(options.needs_fresh_connection, arguments);
    case CURLOPT_POSTFIELDS: return take(options.post_fields, arguments);
    case CURLOPT_POSTFIELDSIZE_LARGE:
    case CURLOPT_INFILESIZE_LARGE: return take(options.body_size, arguments);
    case CURLOPT_BUFFERSIZE: return take(options.download_buffer, arguments);
    case CURLOPT_UPLOAD_BUFFERSIZE: return take(options.upload_buffer, arguments);
    case CURLOPT_WRITEFUNCTION: return take(options.write.function, arguments);
    case CURLOPT_WRITEDATA: return take(options.write.argument, arguments);
    case CURLOPT_READFUNCTION: return take(options.read.function, arguments);
    case CURLOPT_READDATA: return take(options.read.argument, arguments);
    case CURLOPT_SEEKFUNCTION: return take(options.seek.function, arguments);
    case CURLOPT_SEEKDATA: return take(options.seek.argument, arguments);
    case CURLOPT_XFERINFOFUNCTION: return take(options.progress.function, arguments);
    case CURLOPT_XFERINFODATA: return take(options.progress.argument, arguments);
    case CURLOPT_PREREQFUNCTION: return take(options.before_request.function, arguments);
    case CURLOPT_PREREQDATA: return take(options.before_request.argument, arguments);
    case CURLOPT_NOPROGRESS: options.has_progress = va_arg(arguments, long) == 0; return;
    case CURLOPT_TIMEOUT_MS: options.timeout = va_arg(arguments, long) * sim::MILLISECOND; return;
    // There are no sockets, names, TLS or redirects, and a connection is made or refused at once.
    case CURLOPT_CONNECTTIMEOUT_MS:
    case CURLOPT_FOLLOWLOCATION:
    case CURLOPT_MAXREDIRS:
    case CURLOPT_NOSIGNAL:
    case CURLOPT_OPENSOCKETDATA:
    case CURLOPT_OPENSOCKETFUNCTION:
    case CURLOPT_PATH_AS_IS:
    case CURLOPT_PROTOCOLS_STR:
    case CURLOPT_REDIR_PROTOCOLS_STR:
    case CURLOPT_SHARE:
    case CURLOPT_SSL_VERIFYHOST:
    case CURLOPT_SSL_VERIFYPEER:
    case CURLOPT_TCP_KEEPALIVE:
    case CURLOPT_USERAGENT: return;
    default: sim::unsupported(model::format("libcurl's option {}", static_cast<int>(option)));
    }
}

void get_info(const Handle &handle, CURLINFO info, void *out)
{
    const sim::curl::Transfer &transfer = handle.transfer;

    switch (info) {
    case CURLINFO_EFFECTIVE_URL:
        *static_cast<const char **>(out) = handle.options.url.c_str();
        return;
    case CURLINFO_RESPONSE_CODE: *static_cast<long *>(out) = transfer.status; return;
    case CURLINFO_REQUEST_SIZE: *static_cast<long *>(out) = transfer.request_size; return;
    case CURLINFO_OS_ERRNO: *static_cast<long *>(out) = transfer.os_error; return;
    // The driver only asks whether these are 0.
    case CURLINFO_CONNECT_TIME_T:
    case CURLINFO_PRETRANSFER_TIME_T:
        *static_cast<curl_off_t *>(out) = transfer.has_connected ? 1 : 0;
        return;
    default: sim::unsupported(model::format("libcurl's information {:#x}", static_cast<int>(info)));
    }
}

} // namespace

SIM_LIBC(CURLcode, curl_global_init, (long))
{
    return CURLE_OK;
}

SIM_LIBC(Handle *, curl_easy_init, ())
{
    return new Handle;
}

SIM_LIBC(void, curl_easy_cleanup, (Handle * handle))
{
    delete handle;
}

SIM_LIBC(void, curl_easy_reset, (Handle * handle))
{
    handle->options = {};
    handle->transfer = {};
}

SIM_LIBC(CURLcode, curl_easy_setopt, (Handle * handle, int option, ...))
{
    va_list arguments;

    va_start(arguments, option);
    set_option(handle->options, static_cast<CURLoption>(option), arguments);
    va_end(arguments);
    return CURLE_OK;
}

SIM_LIBC(CURLcode, curl_easy_perform, (Handle * handle))
{
    return sim::curl::perform(*handle);
}

SIM_LIBC(CURLcode, curl_easy_getinfo, (Handle * handle, int info, ...))
{
    va_list arguments;

    va_start(arguments, info);
    get_info(*handle, static_cast<CURLINFO>(info), va_arg(arguments, void *));
    va_end(arguments);
    return CURLE_OK;
}

SIM_LIBC(CURLHcode, curl_easy_header,
         (Handle * handle, const char *name, size_t index, unsigned, int, curl_header **out))
{
    if (handle == nullptr) {
        return CURLHE_BAD_ARGUMENT;
    }
    for (curl_header &header : handle->transfer.header_views) {
        if (strcasecmp(header.name, name) == 0) {
            *out = &header;
            return index == 0 ? CURLHE_OK : CURLHE_BADINDEX;
        }
    }
    return CURLHE_MISSING;
}

SIM_LIBC(curl_header *, curl_easy_nextheader,
         (Handle * handle, unsigned, int, curl_header *previous))
{
    auto &headers = handle->transfer.header_views;
    curl_header *next = previous != nullptr ? previous + 1 : headers.data();

    return next != headers.data() + headers.size() ? next : nullptr;
}

// Handles share only names and TLS sessions, and the simulator has neither.
SIM_LIBC(void *, curl_share_init, ())
{
    static char share;

    return &share;
}

SIM_LIBC(CURLSHcode, curl_share_setopt, (void *, int, ...))
{
    return CURLSHE_OK;
}

SIM_LIBC(CURLSHcode, curl_share_cleanup, (void *))
{
    return CURLSHE_OK;
}
