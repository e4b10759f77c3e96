// kubeconfig files as client-go reads them, and what the server then receives.
#include <gfs/kube/client.h>
#include <gfs/kube/config.h>
#include <gfs/kube/resources.h>

#include <filesystem>
#include <fstream>
#include <random>
#include <string>

#include <gtest/gtest.h>

#include "fake/kube_api.h"
#include "support/temp_dir.h"

namespace
{

// The cluster's fields are in line 4, the user's in line 6.
std::string Config(const std::string &user, const std::string &cluster = "server: 'https://x'")
{
    return "current-context: c\ncontexts: [{name: c, context: {cluster: k, user: u}}]\n"
           "clusters:\n- {name: k, cluster: {" +
           cluster + "}}\nusers:\n- {name: u, user: {" + user + "}}\n";
}

class Kubeconfig : public testing::Test
{
  protected:
    void SetUp() override
    {
        unsetenv("KUBERNETES_SERVICE_HOST");
    }

    void TearDown() override
    {
        unsetenv("KUBECONFIG");
        gfs_kube_config_fini(&config);
    }

    std::string Write(const std::string &name, const std::string &text)
    {
        const std::filesystem::path path = temp / name;

        std::filesystem::create_directories(path.parent_path());
        std::ofstream(path) << text;
        return path;
    }

    // "" or the error, without the directory in front.
    std::string LoadList(const std::string &list)
    {
        gfs_err err = GFS_ERR_INIT;

        gfs_kube_config_fini(&config);
        setenv("KUBECONFIG", list.c_str(), 1);
        if (gfs_kube_config_default("", &config, &err) == 0) {
            return "";
        }

        const std::string text = err.text;

        return text.rfind(temp.path(), 0) == 0 ? text.substr(temp.path().size() + 1) : text;
    }

    std::string Load(const std::string &text)
    {
        return LoadList(Write("config", text));
    }

    fake::Request Send(fake::KubeApi &api)
    {
        gfs_kube_client *client = nullptr;
        json_t *pod = nullptr;

        EXPECT_EQ(gfs_kube_client_new(&config, nullptr, &client, nullptr), 0);
        gfs_kube_get(client, &gfs_kube_pods, "ns", "p", &pod, nullptr);
        json_decref(pod);
        gfs_kube_client_free(client);
        return api.Requests().empty() ? fake::Request() : api.Requests().back();
    }

    TempDir temp;
    gfs_kube_config config = {};
};

TEST_F(Kubeconfig, AnchorsNullsAndEmptyTextsAreRead)
{
    ASSERT_EQ(Load("\xef\xbb\xbfpreferences: {x: &u {token: 007, exec: null, username: ''}}\r\n" +
                   Config("<<: *u, tokenFile: '', as: ~, as-groups: null",
                          "server: 'https://x/', insecure-skip-tls-verify: Yes")),
              "");
    EXPECT_STREQ(config.token, "007");
    EXPECT_STREQ(config.server, "https://x");
    EXPECT_EQ(config.token_file, nullptr);
    EXPECT_EQ(config.impersonation, nullptr);
    EXPECT_TRUE(config.insecure);
}

TEST_F(Kubeconfig, AServerWithoutASchemeSpeaksTlsIfACertificateIsGiven)
{
    ASSERT_EQ(Load(Config("", "server: 'x:6443', certificate-authority-data: \"UE\\nVNCg==\\n\"")),
              "");
    EXPECT_STREQ(config.server, "https://x:6443");
    EXPECT_STREQ(config.ca_pem, "PEM\n");
    ASSERT_EQ(Load(Config("", "server: 'x:8080'")), "");
    EXPECT_STREQ(config.server, "http://x:8080");
}

TEST_F(Kubeconfig, ATokenFileIsBesideItsKubeconfigAndPrecedesTheToken)
{
    fake::KubeApi api;
    const std::string server = "server: '" + api.Url() + "'";

    Write("b/token", "\xef\xbb\xbf from-file \r\n");
    ASSERT_EQ(LoadList(Write("a/config", "current-context: c") + ":" +
                       Write("b/config", Config("token: inline, tokenFile: token", server))),
              "");
    EXPECT_EQ(Send(api).authorization, "Bearer from-file");
    ASSERT_EQ(Load(Config("token: \"inline\\n\", tokenFile: missing", server)), "");
    EXPECT_EQ(Send(api).authorization, "Bearer inline");
}

TEST_F(Kubeconfig, RequestsGoThroughTheProxyWithTheImpersonation)
{
    fake::KubeApi proxy;

    ASSERT_EQ(Load(Config("as: ann, as-uid: 7, as-groups: [dev, ops], as-user-extra: {a.io/b: [c]}",
                          "server: 'http://127.0.0.1:1', proxy-url: '" + proxy.Url() + "'")),
              "");

    const fake::Request request = Send(proxy);

    EXPECT_EQ(request.path, "http://127.0.0.1:1/api/v1/namespaces/ns/pods/p");
    for (const char *header :
         {"User: ann", "Uid: 7", "Group: dev", "Group: ops", "Extra-a.io%2Fb: c"}) {
        EXPECT_NE(request.head.find(std::string("\r\nImpersonate-") + header), std::string::npos)
            << request.head;
    }
}

TEST_F(Kubeconfig, AMistakeIsNamedWithItsLineAndWithoutCredentials)
{
    const std::pair<std::string, std::string> cases[] = {
        {Config("tokenFile: missing"), "config:6: tokenFile: can't open"},
        {Config("tokenFile: config"),
         "config:6: tokenFile: '" + temp / "config" + "' must hold one line"},
        {Config("token: \"SECRET\\nX: y\""), "config:6: token must be one line"},
        {Config("token: [SECRET]"), "config:6: token must be text"},
        {Config("token: *SECRET"), "config:6: this alias has no anchor"},
        {Config("token: !SECRET!x y"), "config:6: text that begins with '!' needs quotes"},
        {Config("password: SECRET"), "config:6: credentials by 'password' are not supported"},
        {Config("as: \"a\\r\\nb\""), "config:6: as contains a line break"},
        {Config("as-groups: [a]"), "config:6: as-uid, as-groups and as-user-extra need 'as'"},
        {Config("as: a, as-groups: b"), "config:6: as-groups must be a list"},
        {Config("client-certificate-data: UEVNCg=="),
         "config:6: client-certificate and client-key need"},
        {Config("client-key: k, client-key-data: UEVNCg=="),
         "config:6: client-key and client-key-data are both"},
        {Config("", "server: x, proxy-url: 'ftp://u:SECRET@p'"),
         "config:4: proxy-url must begin with"},
        {Config("",
                "server: x, insecure-skip-tls-verify: true, certificate-authority-data: UEVNCg=="),
         "config:4: insecure-skip-tls-verify contradicts"},
        {Config("", ""), "config:4: the cluster has no http(s) server"},
        {Config("") + "- {name: u}", "config:7: two users are named u"},
        {Config("") + "\tpreferences: {}", "config:7: a tab can't indent"},
        {Config("") + "---\n" + Config(""), "config:8: a kubeconfig is one document"},
        {Config("").substr(0, Config("").find("users")),
         "config:2: the context's user u does not exist"},
        {"apiVersion: v1\nkind: Pod\n", "config:2: this is not a kubeconfig file"},
    };

    for (const auto &[text, start] : cases) {
        const std::string error = Load(text);

        EXPECT_EQ(error.substr(0, start.size()), start) << text;
        EXPECT_EQ(error.find("SECRET"), std::string::npos) << error;
    }
}

TEST_F(Kubeconfig, AListWithoutAnyFileIsAnError)
{
    EXPECT_EQ(LoadList(":" + temp / "none").rfind("KUBECONFIG names no file that exists", 0), 0u);
}

// Each file defines a random part of the names, with values that tell the file.
TEST_F(Kubeconfig, OfAListTheFirstFileThatDefinesANameWinsWhole)
{
    for (unsigned seed = 0; seed < 200; seed++) {
        std::mt19937 random(seed);
        std::string list;
        std::string first[4];

        for (int f = 0; f < 4; f++) {
            const std::string id = "f" + std::to_string(f);
            const std::string parts[] = {
                "current-context: " + id + "\n",
                "clusters: [{name: k, cluster: {server: 'https://" + id + "'}}]\n",
                "users: [{name: u, user: {token: " + id + (f == 3 ? ", as: last" : "") + "}}]\n",
            };
            std::string text = "contexts: [{name: " + id +
                               ", context: {cluster: k, user: u, namespace: " + id + "}}]\n";

            for (int p = 0; p < 3; p++) {
                if (f == 3 || random() % 3 == 0) {
                    text.insert(random() % 2 == 0 ? 0 : text.size(), parts[p]);
                    first[p] = first[p].empty() ? id : first[p];
                }
            }

            const std::string noise[] = {"", ":", temp / "missing:", Write("empty", "") + ":"};

            list += noise[random() % 4] + Write(id, text) + ":";
        }

        ASSERT_EQ(LoadList(list), "") << "seed " << seed;
        EXPECT_EQ(config.ns, first[0]) << "seed " << seed;
        EXPECT_EQ(config.server, "https://" + first[1]) << "seed " << seed;
        EXPECT_EQ(config.token, first[2]) << "seed " << seed;
        EXPECT_EQ(config.impersonation != nullptr, first[2] == "f3") << "seed " << seed;
    }
}

} // namespace
