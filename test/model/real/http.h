// As much of HTTP/1.1 as a proxy between the product and MinIO needs. Bodies are held in memory.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "sandbox.h"

namespace real
{

struct Header {
    std::string name; // in lower case
    std::string value;
};

struct Message {
    std::vector<Header> headers;
    std::string body;

    [[nodiscard]] const std::string *header(std::string_view name) const;
};

struct Request : Message {
    std::string method;
    std::string target; // path and query, encoded

    [[nodiscard]] bool has_parameter(const std::string &name) const;
};

struct Response : Message {
    int status = 0; // 0: no whole response came
};

Request new_request(std::string method, std::string target, std::string body = "");

// Receives the next request of a client that does not pipeline. None: the client has gone.
std::optional<Request> receive_request(int socket);
bool send_response(int socket, const Request &request, const Response &response);

// Makes one request on a connection of its own. The limit is for each step of the transfer.
Response fetch(const std::string &host, uint16_t port, const Request &request, Nanos limit);

std::string percent_encode(std::string_view path);
std::string percent_decode(std::string_view path);

} // namespace real
