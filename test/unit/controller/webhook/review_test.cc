// What the webhook adds to pods. test/golden/controller/webhook-pods.json has the pods, webhook-patches.json what is
// added to each; GFS_UPDATE_GOLDEN=1 rewrites the latter.
#include <gfs/controller/webhook.h>

#include <gtest/gtest.h>
#include <jansson.h>

#include <cstdlib>
#include <cstring>
#include <fstream>
#include <memory>
#include <set>
#include <sstream>
#include <string>

#include "support/paths.h"

namespace
{
struct Unref {
    void operator()(json_t *json) const
    {
        json_decref(json);
    }
};
using Json = std::unique_ptr<json_t, Unref>;

const std::set<std::string> DATASETS = {
    "default/hbase", "default/spark", "default/new",
    "default/a-data-set-with-a-name-as-long-as-kubernetes-lets-it-be"};

const std::string GOLDEN = std::string(GFS_SOURCE_DIR) + "/test/golden/controller/";

// The pods of clients as the controller writes them.
json_t *Client()
{
    Json objects(json_load_file((GOLDEN + "document-kubernetes.json").c_str(), 0, nullptr));
    size_t i;
    json_t *entry;
    json_array_foreach(objects.get(), i, entry)
    {
        const json_t *object = json_object_get(entry, "object");
        const json_t *spec = json_object_get(object, "spec");
        const json_t *kind = json_object_get(object, "kind");
        if (json_is_string(kind) && strcmp(json_string_value(kind), "DaemonSet") == 0) {
            return json_incref(json_object_get(json_object_get(spec, "template"), "spec"));
        }
    }
    return nullptr;
}

// "refers" uses the cache of team/models, "spark" has one in two zones, "new" one without clients. Namespace "plugged" has the
// node plugin on each node. "view" refers to "hbase" of its own namespace.
bool Find(void *, const char *ns, const char *claim, gfs_webhook_cache *out)
{
    if (std::string(claim) == "spark") {
        out->affinity = json_loads(R"({"requiredDuringSchedulingIgnoredDuringExecution":
            {"nodeSelectorTerms": [{"matchExpressions": [
              {"key": "topology.kubernetes.io/zone", "operator": "In", "values": ["a", "b"]},
              {"key": "topology.kubernetes.io/region", "operator": "In", "values": ["here"]},
              {"key": "disk", "operator": "In", "values": ["ssd"]}]},
             {"matchExpressions": [{"key": "topology.kubernetes.io/zone", "operator": "NotIn", "values": ["c"]}]}]}})",
                                   0, nullptr);
    }
    out->plugin_everywhere = std::string(ns) == "plugged";
    out->client = std::string(claim) != "new" ? Client() : nullptr;
    bool refers = std::string(claim) == "refers";
    std::string name = refers ? "models" : std::string(claim) == "view" ? "hbase" : claim;
    snprintf(out->ns, sizeof(out->ns), "%s", refers ? "team" : ns);
    snprintf(out->name, sizeof(out->name), "%s", name.c_str());
    if (refers || out->plugin_everywhere || DATASETS.count(std::string(ns) + "/" + name) > 0) {
        return true;
    }
    json_decref(out->affinity);
    json_decref(out->client);
    *out = gfs_webhook_cache{};
    return false;
}

std::string Text(const json_t *json, size_t flags)
{
    char *text = json_dumps(json, flags);
    std::string out = text;
    free(text);
    return out;
}

std::string Decoded(const std::string &base64)
{
    const std::string letters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    std::string out;
    unsigned bits = 0, n = 0;
    for (char c : base64.substr(0, base64.find('='))) {
        bits = bits << 6 | static_cast<unsigned>(letters.find(c));
        n += 6;
        if (n >= 8) {
            n -= 8;
            out += static_cast<char>(bits >> n);
        }
    }
    return out;
}

std::string Review(const std::string &question)
{
    gfs_buf answer;
    gfs_buf_init(&answer, 1 << 20);
    int rc = gfs_webhook_review(question.data(), question.size(), Find, nullptr, &answer);
    std::string out = rc == 0 ? gfs_buf_str(&answer) : std::to_string(rc);
    gfs_buf_fini(&answer);
    return out;
}

std::string Question(const json_t *pod, const char *ns = "default", const char *resource = "pods")
{
    Json review(json_pack("{s:s, s:{s:s, s:s, s:{s:s}, s:O}}", "kind", "AdmissionReview", "request",
                          "uid", "u-1", "namespace", ns, "resource", "resource", resource, "object",
                          pod));
    return Text(review.get(), 0);
}

// The patch of the answer; empty when there is none.
Json Patch(const std::string &question, std::string *warnings = nullptr)
{
    Json answer(json_loads(Review(question).c_str(), 0, nullptr));
    const json_t *response = json_object_get(answer.get(), "response");
    const json_t *warned = json_object_get(response, "warnings");
    if (warnings != nullptr) {
        *warnings = warned != nullptr ? Text(warned, 0) : "";
    }
    const json_t *patch = json_object_get(response, "patch");

    EXPECT_STREQ(json_string_value(json_object_get(response, "uid")), "u-1");
    EXPECT_TRUE(json_is_true(json_object_get(response, "allowed")));
    EXPECT_EQ(json_object_get(response, "patchType") != nullptr, patch != nullptr);
    return Json(patch == nullptr
                    ? json_array()
                    : json_loads(Decoded(json_string_value(patch)).c_str(), 0, nullptr));
}

// RFC 6902, the operation "add" of a member.
void Apply(json_t *pod, const json_t *patch)
{
    size_t i;
    json_t *change;
    json_array_foreach(patch, i, change)
    {
        std::istringstream path(json_string_value(json_object_get(change, "path")));
        std::string part, next;
        json_t *at = pod;
        std::getline(path, part, '/');
        std::getline(path, part, '/');
        while (std::getline(path, next, '/')) {
            for (size_t slash; (slash = next.find("~1")) != std::string::npos;) {
                next.replace(slash, 2, "/");
            }
            at = json_is_array(at) ? json_array_get(at, std::stoul(part))
                                   : json_object_get(at, part.c_str());
            part = next;
        }
        ASSERT_STREQ(json_string_value(json_object_get(change, "op")), "add");
        ASSERT_EQ(json_object_set(at, part.c_str(), json_object_get(change, "value")), 0);
    }
}

TEST(WebhookReview, PodsGetWhatTheirLabelsAskForAndNothingTwice)
{
    Json pods(json_load_file((GOLDEN + "webhook-pods.json").c_str(), 0, nullptr));
    Json patches(json_object());
    const char *name;
    json_t *pod;

    ASSERT_NE(pods, nullptr);
    json_object_foreach(pods.get(), name, pod)
    {
        SCOPED_TRACE(name);
        Json patch = Patch(Question(pod));

        Apply(pod, patch.get());
        EXPECT_EQ(json_array_size(Patch(Question(pod)).get()), 0u);
        json_object_set(patches.get(), name, patch.get());
    }

    std::string now = Text(patches.get(), JSON_INDENT(1)) + "\n";
    if (getenv("GFS_UPDATE_GOLDEN") != nullptr) {
        std::ofstream(GOLDEN + "webhook-patches.json") << now;
    }
    std::stringstream wanted;
    wanted << std::ifstream(GOLDEN + "webhook-patches.json").rdbuf();
    EXPECT_EQ(wanted.str(), now);
}

Json PodWithSidecar(const char *claim, const char *more)
{
    return Json(
        json_loads((std::string(R"({"metadata":{"labels":{"serverless.fluid.io/inject":"true"}},
        "spec":{"containers":[{"name":"c","volumeMounts":[{"name":"a","mountPath":"/data"}]}],
                "volumes":[{"name":"a","persistentVolumeClaim":{"claimName":")") +
                    claim + R"("}}])" + more + "}}")
                       .c_str(),
                   0, nullptr));
}

TEST(WebhookReview, WhereAPodCanNotMountItselfTheClaimStaysAndAWarningSaysWhy)
{
    const struct {
        const char *claim, *more, *why;
    } cases[] = {
        {"refers", "", "another namespace"},
        {"view", "", "dataset://"},
        {"new", "", "not known yet"},
        {"hbase", R"(,"hostUsers":false)", "hostUsers"},
        {"hbase", R"(,"hostNetwork":true,"dnsPolicy":"ClusterFirst")", "ClusterFirstWithHostNet"},
    };
    std::string warnings;

    for (const auto &c : cases) {
        SCOPED_TRACE(c.why);
        Json pod = PodWithSidecar(c.claim, c.more);
        EXPECT_EQ(json_array_size(Patch(Question(pod.get()), &warnings).get()), 0u);
        EXPECT_NE(warnings.find(c.why), std::string::npos) << warnings;
    }
    Json pod =
        PodWithSidecar("hbase", R"(,"hostNetwork":true,"dnsPolicy":"ClusterFirstWithHostNet")");
    EXPECT_GT(json_array_size(Patch(Question(pod.get()), &warnings).get()), 0u);
    EXPECT_EQ(warnings, "");
}

TEST(WebhookReview, ARestartedSidecarMakesNoReadOnlyVolumeMountWritable)
{
    Json pod = PodWithSidecar("hbase", "");
    json_t *mounts = json_object_get(
        json_array_get(json_object_get(json_object_get(pod.get(), "spec"), "containers"), 0),
        "volumeMounts");

    json_array_append_new(mounts, json_pack("{s:s, s:s, s:b, s:s}", "name", "a", "mountPath", "/ro",
                                            "readOnly", 1, "mountPropagation", "HostToContainer"));
    std::string patch = Text(Patch(Question(pod.get())).get(), 0);
    EXPECT_EQ(patch.find("GOOSEFS_SIDECAR_READ_ONLY"), std::string::npos) << patch;
    EXPECT_NE(patch.find(R"(/volumeMounts/1/mountPropagation", "value": "None")"),
              std::string::npos)
        << patch;

    json_array_remove(mounts, 0);
    patch = Text(Patch(Question(pod.get())).get(), 0);
    EXPECT_NE(patch.find("GOOSEFS_SIDECAR_READ_ONLY"), std::string::npos) << patch;
    EXPECT_EQ(patch.find(R"("None")"), std::string::npos) << patch;
}

TEST(WebhookReview, NobodyGetsAPrivilegedContainerWhereEachNodeHasTheNodePlugin)
{
    std::string warnings;
    Json pod = PodWithSidecar("hbase", "");

    EXPECT_EQ(json_array_size(Patch(Question(pod.get(), "plugged"), &warnings).get()), 0u);
    EXPECT_EQ(warnings, "");
}

TEST(WebhookReview, ThePodsNamespaceIsThatOfTheRequest)
{
    Json pod(json_loads(R"({"metadata":{"namespace":"default",
        "labels":{"fuse.serverful.fluid.io/inject":"true"}},
        "spec":{"volumes":[{"name":"a","persistentVolumeClaim":{"claimName":"hbase"}}]}})",
                        0, nullptr));

    EXPECT_EQ(json_array_size(Patch(Question(pod.get())).get()), 1u);
    EXPECT_EQ(json_array_size(Patch(Question(pod.get(), "other")).get()), 0u);
    EXPECT_EQ(json_array_size(Patch(Question(pod.get(), "default", "services")).get()), 0u);
}

TEST(WebhookReview, WhatIsNoQuestionIsAnError)
{
    for (const char *text :
         {"", "{", "[]", "{}", R"({"request":{}})", R"({"request":{"uid":1}})"}) {
        EXPECT_EQ(Review(text), std::to_string(GFS_EINVAL)) << text;
    }
    EXPECT_NE(Review(R"({"request":{"uid":"a"}})").find("\"allowed\":true"), std::string::npos);
}
} // namespace
