#include "http.h"

#include <poll.h>

#include <algorithm>
#include <cctype>
#include <cstdio>

#include "support/net.h"

namespace real
{
namespace
{

bool receive_more(int socket, std::string &bytes)
{
    char buffer[65536];
    const ssize_t got = recv(socket, buffer, sizeof(buffer), 0);

    bytes.append(buffer, std::max<ssize_t>(got, 0));
    return got > 0;
}

// Returns the first line. What has arrived beyond the head is left in the body.
std::optional<std::string> receive_head(int socket, Message &message)
{
    std::string bytes;
    size_t end = 0;

    while ((end = bytes.find("\r\n\r\n")) == std::string::npos) {
        if (!receive_more(socket, bytes)) {
            return std::nullopt;
        }
    }
    const size_t first_end = bytes.find("\r\n");
    for (size_t at = first_end; at < end;) {
        const size_t next = bytes.find("\r\n", at + 2);
        const std::string line = bytes.substr(at + 2, next - at - 2);
        const size_t colon = line.find(':');
        const size_t value = std::min(line.find_first_not_of(' ', colon + 1), line.size());
        Header header = {line.substr(0, colon), line.substr(value)};

        for (char &letter : header.name) {
            letter = static_cast<char>(tolower(letter));
        }
        message.headers.push_back(std::move(header));
        at = next;
    }
    message.body = bytes.substr(end + 4);
    return bytes.substr(0, first_end);
}

bool receive_body(int socket, const std::string &length, std::string &body)
{
    const size_t had = body.size();

    body.resize(std::stoull(length));
    return had >= body.size() || receive_all(socket, &body[had], body.size() - had);
}

// Leaves out the headers that concern only one connection.
std::string head_of(std::string head, const Message &message, const std::string &length)
{
    for (const auto &[name, value] : message.headers) {
        if (name != "connection" && name != "expect" && name != "content-length") {
            head.append("\r\n").append(name).append(": ").append(value);
        }
    }
    return head + "\r\ncontent-length: " + length + "\r\n\r\n";
}

// A server that refuses a request answers without reading the rest of it.
void send_until_answered(int socket, std::string_view bytes, Nanos limit)
{
    pollfd ready = {.fd = socket, .events = POLLIN | POLLOUT, .revents = 0};

    while (!bytes.empty() && poll(&ready, 1, static_cast<int>(limit / model::MILLISECOND)) > 0 &&
           ready.revents == POLLOUT) {
        const ssize_t sent = send(socket, bytes.data(), bytes.size(), MSG_NOSIGNAL | MSG_DONTWAIT);

        bytes.remove_prefix(std::max<ssize_t>(sent, 0));
    }
}

} // namespace

const std::string *Message::header(std::string_view name) const
{
    const auto found = std::ranges::find(headers, name, &Header::name);

    return found != headers.end() ? &found->value : nullptr;
}

bool Request::has_parameter(const std::string &name) const
{
    const size_t mark = target.find('?');
    const std::string query = mark == std::string::npos ? "" : "&" + target.substr(mark + 1) + "&";

    return query.contains("&" + name + "=") || query.contains("&" + name + "&");
}

Request new_request(std::string method, std::string target, std::string body)
{
    return {{{{"host", "localhost"}}, std::move(body)}, std::move(method), std::move(target)};
}

std::optional<Request> receive_request(int socket)
{
    Request request;
    const auto line = receive_head(socket, request);

    if (!line) {
        return std::nullopt;
    }
    if (request.header("transfer-encoding") != nullptr) {
        fail("the proxy cannot read a chunked request: " + *line);
    }
    const size_t blank = line->find(' ');
    request.method = line->substr(0, blank);
    request.target = line->substr(blank + 1, line->rfind(' ') - blank - 1);
    if (request.header("expect") != nullptr) {
        send_all(socket, "HTTP/1.1 100 Continue\r\n\r\n");
    }
    const std::string *length = request.header("content-length");
    if (length != nullptr && !receive_body(socket, *length, request.body)) {
        return std::nullopt;
    }
    return request;
}

bool send_response(int socket, const Request &request, const Response &response)
{
    const bool is_head = request.method == "HEAD";
    const std::string *stated = is_head ? response.header("content-length") : nullptr;
    const std::string length = stated != nullptr ? *stated : std::to_string(response.body.size());

    return send_all(socket, head_of("HTTP/1.1 " + std::to_string(response.status) + " ", response,
                                    length)) &&
           (is_head || send_all(socket, response.body));
}

// The request is one of HTTP/1.0, so the response has no chunks and ends with the connection.
Response fetch(const std::string &host, uint16_t port, const Request &request, Nanos limit)
{
    const Descriptor connection(must(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0), "socket"));
    const int fd = connection.get();
    const sockaddr_in address = Address(port, host);
    const timeval timeout = {limit / model::SECOND, limit % model::SECOND / model::MICROSECOND};
    Response response;

    setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof(timeout));
    setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof(timeout));
    if (connect(fd, reinterpret_cast<const sockaddr *>(&address), sizeof(address)) != 0) {
        return {};
    }
    send_all(fd, head_of(request.method + " " + request.target + " HTTP/1.0", request,
                         std::to_string(request.body.size())));
    send_until_answered(fd, request.body, limit);

    const auto line = receive_head(fd, response);
    const std::string *length = response.header("content-length");
    if (!line) {
        return {};
    }
    if (length == nullptr) {
        while (receive_more(fd, response.body)) {
        }
    } else if (request.method != "HEAD" && !receive_body(fd, *length, response.body)) {
        return {};
    }
    response.status = std::stoi(line->substr(line->find(' ')));
    return response;
}

std::string percent_encode(std::string_view path)
{
    std::string encoded;

    for (const unsigned char byte : path) {
        const bool is_plain = isalnum(byte) != 0 || std::string_view("/-._~").contains(byte);
        char text[4];

        snprintf(text, sizeof(text), is_plain ? "%c" : "%%%02X", byte);
        encoded += text;
    }
    return encoded;
}

std::string percent_decode(std::string_view path)
{
    std::string decoded;

    for (size_t at = 0; at < path.size(); at++) {
        if (path[at] == '%') {
            decoded +=
                static_cast<char>(std::stoi(std::string(path.substr(at + 1, 2)), nullptr, 16));
            at += 2;
        } else {
            decoded += path[at];
        }
    }
    return decoded;
}

} // namespace real
