// The schemas of the API server against what the objects are read by: every field is described and known, and where it
// has no effect, both say so.
#include "unit/controller/fixture.h"

#include <cstring>
#include <map>

#include <gfs/yaml/yaml.h>

#include "support/paths.h"

namespace
{

struct Json {
    json_t *ptr;

    explicit Json(json_t *json) : ptr(json)
    {
    }
    ~Json()
    {
        json_decref(ptr);
    }
    Json(const Json &) = delete;
    Json &operator=(const Json &) = delete;
};

json_t *parse(const std::string &text)
{
    gfs_yaml file;
    gfs_err err = GFS_ERR_INIT;

    EXPECT_EQ(gfs_yaml_parse(text.data(), text.size(), &file, nullptr, &err), 0) << err.text;
    json_t *tree = json_incref(file.docs[0]);
    gfs_yaml_fini(&file);
    return tree;
}

// Values of fields that take no others.
const std::map<std::string, std::string> VALUES = {
    {"spec.mounts[].mountPoint", "s3://b/"},
    {"spec.mounts[].path", "/a"},
    {"spec.mounts[].encryptOptions", "[{name: a, valueFrom: {secretKeyRef: {name: a, key: b}}}]"},
    {"spec.sharedEncryptOptions", "[{name: a, valueFrom: {secretKeyRef: {name: a, key: b}}}]"},
    {"spec.dataRestoreLocation.path", "pvc://a/b"},
    {"spec.backupPath", "pvc://a/b"},
    {"spec.accessModes", "[ReadOnlyMany]"},
    {"spec.nodeAffinity.required", "{nodeSelectorTerms: [{matchExpressions: []}]}"},
    {"spec.fuse.env", "{MAX_IDLE_THREADS: '8'}"},
    {"spec.master.env", "{TZ: UTC}"},
    {"spec.worker.env", "{TZ: UTC}"},
    {"spec.fuse.args", "[fuse, '--fuse-opts=attr_timeout=5']"},
    {"spec.properties", "{goosefs.fuse.threads: '8'}"},
    {"spec.master.properties", "{goosefs.master.worker.timeout: 5s}"},
    {"spec.worker.properties", "{goosefs.worker.fill.block.size: 1MB}"},
    {"spec.fuse.properties", "{goosefs.fuse.threads: '8'}"},
    {"spec.tieredstore.levels[].path", "/mnt/disk1"},
    {"spec.tieredstore.levels[].quota", "1G"},
    {"spec.tieredstore.levels[].quotaList", "1G"},
    {"spec.tieredstore.levels[].high", "'0.9'"},
    {"spec.tieredstore.levels[].low", "'0.5'"},
};

json_t *value_of(const std::string &path, const json_t *schema)
{
    auto known = VALUES.find(path);
    const char *type = json_string_value(json_object_get(schema, "type"));
    json_t *words = json_object_get(schema, "enum");

    if (known != VALUES.end()) {
        return parse(known->second);
    }
    if (words != nullptr) {
        return json_incref(json_array_get(words, json_array_size(words) - 1));
    }
    if (type == nullptr || strcmp(type, "string") == 0) {
        return json_string("x");
    }
    if (strcmp(type, "boolean") == 0) {
        return json_true();
    }
    if (strcmp(type, "integer") == 0) {
        return json_integer(1);
    }
    return strcmp(type, "array") == 0 ? json_pack("[s]", "x") : json_pack("{s:s}", "x", "y");
}

struct Schema : testing::TestWithParam<const char *> {
    std::string kind = strcmp(GetParam(), "datasets") == 0 ? "Dataset" : "GooseFSRuntime";

    // An object that has this field beside what it needs.
    std::string WithField(const std::string &path, json_t *value) const
    {
        Json object(parse("apiVersion: data.fluid.io/v1alpha1\nkind: " + kind +
                          "\nmetadata: {name: a}\nspec: " +
                          (kind == "Dataset" ? "{mounts: [{mountPoint: 's3://b/', name: b}]}"
                                             : "{tieredstore: {levels: [{mediumtype: HDD, path: "
                                               "/mnt/disk1, quota: 1G}]}}")));
        json_t *at = object.ptr;
        std::string rest = path;

        for (size_t dot = rest.find('.'); dot != std::string::npos; dot = rest.find('.')) {
            std::string key = rest.substr(0, dot);
            bool list = key.size() > 2 && key.substr(key.size() - 2) == "[]";

            key = list ? key.substr(0, key.size() - 2) : key;
            if (json_object_get(at, key.c_str()) == nullptr) {
                json_object_set_new(at, key.c_str(), list ? json_pack("[{}]") : json_object());
            }
            at = json_object_get(at, key.c_str());
            at = list ? json_array_get(at, 0) : at;
            rest = rest.substr(dot + 1);
        }
        json_object_set_new(at, rest.c_str(), value);

        char *text = json_dumps(object.ptr, 0);
        std::string out = text;

        free(text);
        return out;
    }

    void Check(const std::string &path, const json_t *schema) const
    {
        const char *text = json_string_value(json_object_get(schema, "description"));
        std::string description = text != nullptr ? text : "";
        std::string yaml = WithField(path, value_of(path, schema));
        char ignored[GFS_ERR_TEXT_MAX];
        gfs_diags diags;
        gfs_manifest *manifest = nullptr;

        gfs_diags_init(&diags, "");
        ASSERT_EQ(gfs_manifest_parse(yaml.data(), yaml.size(), "default", &diags, &manifest), 0)
            << path << ": " << diags.first;
        gfs_object_ignored(manifest->objects[0], true, ignored);
        EXPECT_EQ(diags.n, 0u) << path << " is not known: " << gfs_buf_str(&diags.text);
        EXPECT_EQ(description.rfind("No effect: ", 0) == 0, ignored[0] != '\0')
            << path << ": " << description << " / " << ignored;
        if (ignored[0] != '\0') {
            EXPECT_NE(std::string(ignored).find(description.substr(11, 20)), std::string::npos)
                << path << ": " << ignored;
        }
        gfs_manifest_free(manifest);
        gfs_diags_fini(&diags);
    }

    void Describe(const std::string &path, const json_t *schema) const
    {
        const char *key = nullptr;
        json_t *field = nullptr;

        json_object_foreach(json_object_get(schema, "properties"), key, field)
        {
            const char *text = json_string_value(json_object_get(field, "description"));

            // The API server describes metadata itself, and refuses a schema that does.
            EXPECT_EQ(text != nullptr && text[0] != '\0', path + key != "metadata")
                << path << "." << key;
            Describe(path + "." + key, field);
            Describe(path + "." + key, json_object_get(field, "items"));
        }
    }

    // Tries the fields that have none of their own, or no effect.
    size_t Try(const std::string &path, const json_t *schema) const
    {
        const char *key = nullptr;
        json_t *field = nullptr;
        size_t n = 0;

        json_object_foreach(json_object_get(schema, "properties"), key, field)
        {
            std::string at = path + "." + key;
            const char *text = json_string_value(json_object_get(field, "description"));
            const json_t *items = json_object_get(field, "items");
            bool whole =
                VALUES.count(at) != 0 || (text != nullptr && strncmp(text, "No effect", 9) == 0);

            if (!whole && json_object_get(items, "properties") != nullptr) {
                n += Try(at + "[]", items);
            } else if (!whole && json_object_get(field, "properties") != nullptr) {
                n += Try(at, field);
            } else {
                Check(at, field);
                n++;
            }
        }
        return n;
    }
};

TEST_P(Schema, EveryFieldIsDescribedAndHasAnEffectOrSaysThatItHasNone)
{
    Json crd(parse(slurp((std::string(GFS_SOURCE_DIR) + "/deploy/crds/data.fluid.io_") +
                         GetParam() + ".yaml")));
    const json_t *version =
        json_array_get(json_object_get(json_object_get(crd.ptr, "spec"), "versions"), 0);
    const json_t *schema = json_object_get(json_object_get(version, "schema"), "openAPIV3Schema");

    Describe("", schema);
    EXPECT_GE(Try("spec", json_object_get(json_object_get(schema, "properties"), "spec")),
              kind == "Dataset" ? 14u : 50u);
}

INSTANTIATE_TEST_SUITE_P(Crds, Schema, testing::Values("datasets", "goosefsruntimes"),
                         [](const auto &crd) { return std::string(crd.param); });

} // namespace
