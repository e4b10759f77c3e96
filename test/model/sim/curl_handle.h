// What a `CURL *` points to in the simulator.
#pragma once

#include <curl/curl.h>

#include "store_exchange.h"

namespace sim::curl
{

template <typename Function> struct Callback {
    Function function = nullptr;
    void *argument = nullptr;
};

struct Options {
    std::string url;
    std::string method;
    std::string range;
    const curl_slist *headers = nullptr;
    bool has_no_body = false;
    bool is_upload = false;
    bool has_progress = false;
    bool needs_fresh_connection = false;
    const char *post_fields = nullptr;
    curl_off_t body_size = 0;
    size_t download_buffer = CURL_MAX_WRITE_SIZE;
    size_t upload_buffer = 65536;
    Nanos timeout = 0;
    Callback<curl_write_callback> write;
    Callback<curl_read_callback> read;
    Callback<curl_seek_callback> seek;
    Callback<curl_xferinfo_callback> progress;
    Callback<curl_prereq_callback> before_request;
};

// The state of the current transfer, or of the last one.
struct Transfer {
    Nanos deadline = NEVER;
    bool has_connected = false;
    long os_error = 0;
    long request_size = 0;
    long status = 0;
    curl_off_t uploaded = 0;
    curl_off_t downloaded = 0;
    s3::Fields headers;
    std::vector<curl_header> header_views; // these point into `headers`
};

struct Handle {
    Options options;
    Transfer transfer;
    bool has_connection = false; // one that the last transfer has left open
};

CURLcode perform(Handle &handle);

} // namespace sim::curl
