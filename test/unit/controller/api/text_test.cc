// Manifests as people and kubectl write them, and users' text in their fields.
#include <random>
#include <regex>

#include "unit/controller/api/parsed.h"

namespace
{

std::string list_of(const std::string &kind, const std::string &items)
{
    return "apiVersion: " + std::string(kind == "List" ? "v1" : "data.fluid.io/v1alpha1") +
           "\nitems:\n" + items + "kind: " + kind + "\n";
}

std::string item(const std::string &name, const std::string &origin = "s3://b/")
{
    return "- {apiVersion: data.fluid.io/v1alpha1, kind: Dataset, metadata: {name: " + name +
           "}, spec: {mounts: [{mountPoint: '" + origin + "'}]}}\n";
}

TEST(ManifestList, ItemsAreCheckedLikeDocuments)
{
    Parsed good(list_of("List", item("a") + "- kind: List\n  items:\n  " + item("b")));
    Parsed bad(list_of("List", item("a") + item("b", "nonsense")));

    ASSERT_EQ(good.rc, 0) << good.messages;
    ASSERT_EQ(good.manifest->n, 2u);
    EXPECT_STREQ(good[1].name, "b");
    EXPECT_EQ(bad.messages.rfind("x.yaml:4:", 0), 0u) << bad.messages;
    EXPECT_EQ(bad.rc, GFS_EINVAL);
    EXPECT_EQ(Parsed("apiVersion: v1\nkind: List\nitem: []\n").messages,
              "x.yaml:1:1: error: a List needs items\n");
    EXPECT_EQ(Parsed(list_of("List", "")).messages, "x.yaml: error: contains no object\n");
}

TEST(ManifestList, ItemsOfATypedListHaveItsKind)
{
    Parsed p(list_of("GooseFSRuntimeList", "- metadata: {name: a}\n"));

    ASSERT_EQ(p.rc, 0) << p.messages;
    EXPECT_EQ(p[0].kind, GFS_KIND_RUNTIME);
    EXPECT_EQ(Parsed(p[0].json).rc, 0);
}

TEST(ManifestList, AFileHasAtMost64Objects)
{
    std::string items;

    for (int i = 0; i < 64; i++) {
        items += item("d" + std::to_string(i));
    }
    EXPECT_EQ(Parsed(list_of("List", items)).rc, 0);
    EXPECT_EQ(Parsed(list_of("List", items + item("last"))).messages,
              "x.yaml:67:3: error: more than 64 objects in one file\n");
}

TEST(ManifestText, MountsShareFieldsByAnchorsAndMergeKeys)
{
    Parsed p(
        dataset(" mounts:\n - &a {mountPoint: 's3://b/', name: a, readOnly: Yes, options: {k: v}}\n"
                " - {<<: *a, name: b}\n"));

    ASSERT_EQ(p.messages, "");
    EXPECT_STREQ(p[0].dataset->mounts[1].path, "/b");
    EXPECT_TRUE(p[0].dataset->mounts[1].read_only);
    EXPECT_STREQ(gfs_kvs_get(&p[0].dataset->mounts[1].options, "k"), "v");
}

TEST(ManifestText, AnUnquotedNumberOrBooleanKeepsItsSpellingAlsoWhenStored)
{
    Parsed p(dataset(
        " mounts: [{mountPoint: 's3://b/', name: no, options: {a: 007, b: 1.10, c: 3}}]\n"));

    ASSERT_EQ(p.rc, 0) << p.messages;
    EXPECT_EQ(p.messages.substr(0, p.messages.find('\n')),
              "x.yaml:6:35: warning: spec.mounts[].name: kubectl sends this as a boolean, which a "
              "cluster refuses: put it in quotes");

    Parsed stored(p[0].json);

    for (const Parsed *each : {&p, &stored}) {
        const gfs_dataset_mount &mount = (*each)[0].dataset->mounts[0];

        EXPECT_STREQ(mount.name, "no");
        EXPECT_STREQ(gfs_kvs_get(&mount.options, "a"), "007");
        EXPECT_STREQ(gfs_kvs_get(&mount.options, "b"), "1.10");
        EXPECT_STREQ(gfs_kvs_get(&mount.options, "c"), "3");
    }
}

TEST(ManifestText, ANumberInAnAnnotationIsNotDropped)
{
    Parsed p("apiVersion: data.fluid.io/v1alpha1\nkind: DataLoad\nspec: {dataset: {name: a}}\n"
             "metadata: {name: a, annotations: {" GFS_ANNOTATION_RATE ": 5000000}}\n");

    ASSERT_EQ(p.rc, 0) << p.messages;
    EXPECT_EQ(p[0].operation->bytes_per_s, 5000000u);
}

TEST(ManifestText, ATinyQuotaWithoutAUnitIsPointedOut)
{
    EXPECT_EQ(Parsed(tier("{mediumtype: HDD, path: /a, quota: 2}")).messages,
              "x.yaml:8:36: warning: quota 2 has no unit, and so means bytes: did you mean 2Gi?\n");
    EXPECT_EQ(Parsed(tier("{mediumtype: HDD, path: /a, quota: 2e9}")).messages, "");
}

TEST(ManifestText, AnOriginMayHaveCapitalsInItsSchemeAndBlanksInItsPath)
{
    auto origin = [](const std::string &url) {
        Parsed p(dataset(" mounts: [{mountPoint: '" + url + "'}]\n"));

        return p.rc == 0 ? std::string(p[0].dataset->mounts[0].origin) : "refused";
    };

    EXPECT_EQ(origin("S3://b/My Data"), "s3://b/My Data");
    EXPECT_EQ(origin("Local:///a b,c"), "file:///a b,c");
    EXPECT_EQ(origin("s3://b/x "), "refused");
    EXPECT_EQ(origin("s3://b c/x"), "refused");
    EXPECT_EQ(origin("PVC://claim"), "refused") << "the admission policy looks for 'pvc:'";
}

const char *const OBJECTS[] = {
    R"({"apiVersion": "data.fluid.io/v1alpha1", "kind": "Dataset",
        "metadata": {"name": "a", "namespace": "n", "annotations": {"goosefs.data.fluid.io/quota": "1Gi"}},
        "spec": {"accessModes": ["ReadWriteMany"], "placement": "Shared", "owner": {"user": "u"},
                 "dataRestoreLocation": {"path": "pvc://c/p", "nodeName": "n"}, "sharedOptions": {"k": "v"},
                 "mounts": [{"mountPoint": "local:///data", "name": "m", "path": "/p", "options": {"k": "v"}},
                            {"mountPoint": "s3://b/p", "name": "s", "encryptOptions":
                             [{"name": "o", "valueFrom": {"secretKeyRef": {"name": "s", "key": "k"}}}]}]}})",
    R"({"apiVersion": "data.fluid.io/v1alpha1", "kind": "GooseFSRuntime", "metadata": {"name": "a", "namespace": "n"},
        "spec": {"properties": {"own.key": "v"}, "runAs": {"user": "u"}, "hadoopConfig": "h",
                 "tieredstore": {"levels": [{"mediumtype": "HDD", "path": "/c", "quota": "1G", "high": "0.9", "low": "0.5"}]},
                 "master": {"env": {"TZ": "UTC", "OTHER": "x"}}, "worker": {"properties": {"own.key": "v"}},
                 "fuse": {"env": {"MAX_IDLE_THREADS": "4"}, "args": ["fuse", "--fuse-opts=uid=1,other"]}}})",
    R"({"apiVersion": "data.fluid.io/v1alpha1", "kind": "DataLoad", "metadata": {"name": "l", "namespace": "n"},
        "spec": {"dataset": {"name": "a", "namespace": "n"}, "target": [{"path": "/p"}], "policy": "Cron",
                 "schedule": "0 3 * * *", "runAfter": {"kind": "DataLoad", "name": "k"}}})",
};

bool has_control(const std::string &text)
{
    return std::regex_search(text, std::regex("[\\x01-\\x1f\\x7f]|\xc2\x9b"));
}

void expect_lines_about_the_file(const std::string &messages)
{
    std::istringstream lines(messages);

    for (std::string line; std::getline(lines, line);) {
        EXPECT_EQ(line.rfind("x.yaml:", 0), 0u) << line;
        EXPECT_FALSE(has_control(line)) << line;
    }
}

void expect_plain_plan(const std::string &dataset_text, const std::string &runtime_text)
{
    const Object dataset(dataset_text);
    const Object runtime(runtime_text);
    const Plan plan(dataset, runtime, Machine().facts);

    EXPECT_FALSE(has_control(plan.err.text)) << plan.err.text;
    for (size_t i = 0; i < dataset.ptr->dataset->n_mounts; i++) {
        const gfs_dataset_mount &mount = dataset.ptr->dataset->mounts[i];

        EXPECT_FALSE(has_control(std::string(mount.name != nullptr ? mount.name : "") + mount.path +
                                 mount.origin));
    }
    for (size_t i = 0; plan.rc == 0 && i < plan->n_pods; i++) {
        const gfs_kvs &properties = plan->pods[i].properties;

        for (size_t k = 0; k < properties.n; k++) {
            EXPECT_FALSE(
                has_control(std::string(properties.items[k].key) + properties.items[k].value))
                << properties.items[k].key;
        }
    }
}

// Into each key and each string in turn, at a random place.
TEST(ManifestText, NoControlCharacterReachesAMessageOrAProperty)
{
    const std::regex strings("\"[^\"]*\"");
    std::mt19937 random(1);

    for (size_t o = 0; o < std::size(OBJECTS); o++) {
        const std::string plain = OBJECTS[o];

        ASSERT_EQ(Parsed(plain).messages, "");
        for (std::sregex_iterator s(plain.begin(), plain.end(), strings), end; s != end; ++s) {
            for (const char *control : {"\\nx=1", "\\r", "\\u001b[2J", "\\u009b"}) {
                const std::string text = std::string(plain).insert(
                    s->position() + 1 + random() % (s->length() - 1), control);
                const Parsed p(text);

                SCOPED_TRACE(text);
                expect_lines_about_the_file(p.messages);
                if (p.rc == 0 && p.manifest->n == 1) {
                    expect_lines_about_the_file(p.warnings(false));
                    expect_plain_plan(o == 0 ? text : OBJECTS[0], o == 1 ? text : OBJECTS[1]);
                }
            }
        }
    }
}

TEST(ManifestText, ALineBreakInACachesPathIsRefused)
{
    EXPECT_EQ(Parsed(tier(R"({mediumtype: HDD, path: "/a\nk=v", quota: 1G})")).messages,
              "x.yaml:8:32: error: spec.tieredstore.levels[].path contains a line break\n");
}

TEST(ManifestText, AValueThatAMessageCutsOffStaysUtf8)
{
    Parsed p(dataset(" mounts: [{mountPoint: 's3://b/'}]\n placement: " + std::string(39, 'x') +
                     "\xc3\xa9\n"));

    EXPECT_NE(p.messages.find("x\\xc3'"), std::string::npos) << p.messages;
}

} // namespace
