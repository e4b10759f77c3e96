// A mount of the strict mock, test/stores/mock. Its README describes the JSON of orders and state.
#ifndef GFS_TEST_UFS_MOCK_BUCKET_H
#define GFS_TEST_UFS_MOCK_BUCKET_H

#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include <jansson.h>

#include "../mounted.h"
#include "support/server_process.h"
#include "support/paths.h"

using Texts = std::map<std::string, std::string>;

struct BucketState {
    struct Object {
        std::string body; // without its runs of zeros
        uint64_t size;
        Texts headers;
        Texts tags;
    };
    struct Request {
        std::string operation;
        Texts headers;
    };

    std::map<std::string, Object> objects;
    std::vector<Request> requests;
    size_t uploads = 0;
    size_t directories = 0;

    // "key=body key=body "
    std::string Contents() const
    {
        std::string all;

        for (const auto &[key, object] : objects) {
            all += key + "=" + object.body + " ";
        }
        return all;
    }

    int Count(const std::string &operation) const
    {
        return static_cast<int>(std::count_if(requests.begin(), requests.end(), [&](auto &request) {
            return request.operation == operation;
        }));
    }
};

class MockBucket : public Mounted
{
  public:
    void SetUp() override
    {
        ASSERT_TRUE(Start());
    }

    static bool Start()
    {
        return Server().port() != 0 || Server().Start([](uint16_t port) {
            return std::vector<std::string>{std::string(GFS_SOURCE_DIR) +
                                                "/test/stores/mock/server.py",
                                            "--port", std::to_string(port)};
        });
    }

    // Fields of an order, with ' for ".
    static void Order(std::string fields)
    {
        std::replace(fields.begin(), fields.end(), '\'', '"');

        std::string body = "{" + fields + "}";
        std::string answer = Exchange(
            Server().port(), "POST /_mock HTTP/1.1\r\nConnection: close\r\nContent-Length: " +
                                 std::to_string(body.size()) + "\r\n\r\n" + body);

        EXPECT_EQ(0u, answer.find("HTTP/1.1 200")) << body << "\n" << answer;
    }

    static std::string Endpoint()
    {
        return "http://127.0.0.1:" + std::to_string(Server().port());
    }

    // An empty bucket, the order, and a new mount.
    void Begin(const std::string &profile, const std::string &fields = "",
               const std::string &prefix = "", Texts properties = {})
    {
        Order("'reset': true, 'profile': '" + profile + "'" + (fields.empty() ? "" : ", ") +
              fields);
        properties.insert({{"goosefs.underfs.s3.endpoint", Endpoint()},
                           {"fs.s3a.access.key", "testkey"},
                           {"fs.s3a.secret.key", "testsecret"}});
        Open("s3://data/" + prefix, properties);
    }

    static BucketState State()
    {
        std::string answer = HttpGet(Server().port(), "/_mock");
        json_t *json =
            json_loads(answer.c_str() + answer.find("\r\n\r\n"), JSON_ALLOW_NUL, nullptr);
        BucketState state;
        const char *key = nullptr;
        json_t *value = nullptr;
        size_t i = 0;

        EXPECT_NE(nullptr, json) << answer;
        json_object_foreach(json_object_get(json, "objects"), key, value)
        {
            state.objects[key] = {
                Text(value, "body"),
                static_cast<uint64_t>(json_integer_value(json_object_get(value, "size"))),
                TextsOf(value, "headers"), TextsOf(value, "tags")};
        }
        json_array_foreach(json_object_get(json, "requests"), i, value)
        {
            state.requests.push_back({Text(value, "operation"), TextsOf(value, "headers")});
        }
        state.uploads = json_array_size(json_object_get(json, "uploads"));
        state.directories = json_array_size(json_object_get(json, "directories"));
        json_decref(json);
        return state;
    }

    // The fields of an object of 2 GiB and 9 bytes, which shows as "firstlast".
    static constexpr const char *kLarge = "'body': 'first', 'zeros': 2147483648, 'tail': 'last'";
    static constexpr uint64_t kLargeSize = 2147483648u + 9;

  private:
    static ServerProcess &Server()
    {
        static ServerProcess server;

        return server;
    }

    static std::string Text(const json_t *object, const char *name)
    {
        return json_string_value(json_object_get(object, name));
    }

    static Texts TextsOf(const json_t *object, const char *name)
    {
        Texts texts;
        const char *key = nullptr;
        json_t *value = nullptr;

        json_object_foreach(json_object_get(object, name), key, value)
        {
            texts[key] = json_string_value(value);
        }
        return texts;
    }
};

#endif
