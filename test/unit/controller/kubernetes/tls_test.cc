// Certificates of runtimes: who gets which, and what the controller leaves alone.
#include "unit/controller/kubernetes/run.h"

namespace kube_run
{

const char SECRETS[] = "/api/v1/namespaces/default/secrets";
const char ALL_OF_IT[] = "/api/v1/namespaces/fluid-system/secrets/goosefs-tls.default.hbase";

class KubernetesTls : public KubernetesRun
{
  protected:
    // The names of a Secret's values: "ca.crt worker.crt worker.key ".
    std::string keys(const std::string &secret)
    {
        fake::Json json = cluster_->Get(secret);
        std::map<std::string, bool> sorted;
        const char *key = nullptr;
        json_t *value = nullptr;
        std::string out;

        json_object_foreach(json.at("data"), key, value)
        {
            sorted[key] = true;
        }
        for (const auto &[name, there] : sorted) {
            out += name + " ";
        }
        return out;
    }

    std::string certificate(const std::string &secret, const char *name)
    {
        return cluster_->Get(secret).text("data", name);
    }
};

TEST_F(KubernetesTls, EachRoleGetsItsOwnAndOnlyTheControllerHasTheCasKey)
{
    create("hbase");
    start();
    ASSERT_TRUE(wait_ready("hbase")) << picture();
    EXPECT_EQ(keys(path(SECRETS, "hbase-master-tls")),
              "admin.crt admin.key ca.crt master.crt master.key ");
    EXPECT_EQ(keys(path(SECRETS, "hbase-worker-tls")), "ca.crt worker.crt worker.key ");
    EXPECT_EQ(keys(path(SECRETS, "hbase-fuse-tls")), "ca.crt client.crt client.key ");
    EXPECT_NE(keys(ALL_OF_IT).find("ca.key"), std::string::npos);

    auto tally = cluster_->Tally();

    EXPECT_EQ(tally.count("PATCH secrets"), 0u) << "its answer would show what is there";
    EXPECT_EQ(tally["GET secrets"], 1u) << "that of the controller's namespace";
}

TEST_F(KubernetesTls, TheNextControllerKeepsTheCertificates)
{
    create("hbase");
    start();
    ASSERT_TRUE(wait_ready("hbase")) << picture();

    std::string before = certificate(ALL_OF_IT, "master.crt");

    end(SIGKILL);
    cluster_->Delete(path(SECRETS, "hbase-worker-tls"));
    start();
    ASSERT_TRUE(
        cluster_->WaitFor([&] { return !keys(path(SECRETS, "hbase-worker-tls")).empty(); }));
    EXPECT_EQ(certificate(ALL_OF_IT, "master.crt"), before);
    EXPECT_EQ(certificate(path(SECRETS, "hbase-master-tls"), "master.crt"), before);
}

// Its pods go on with what they have, for longer than a certificate lasts.
TEST_F(KubernetesTls, ARuntimeWhoseObjectIsNotValidAnyMoreGetsCertificates)
{
    create("hbase");
    start();
    ASSERT_TRUE(wait_ready("hbase")) << picture();
    end(SIGKILL);
    cluster_->Edit(path(RUNTIMES, "hbase"),
                   R"({"spec":{"tieredstore":{"levels":[{"quota":"x"}]}}})");
    cluster_->Delete(ALL_OF_IT);
    start();
    EXPECT_TRUE(cluster_->WaitFor([&] { return !keys(ALL_OF_IT).empty(); })) << picture();
}

TEST_F(KubernetesTls, ADeletedRuntimeGetsCertificatesWhileItsClaimIsInUse)
{
    create("hbase");
    start();
    ASSERT_TRUE(wait_ready("hbase")) << picture();
    end(SIGKILL);
    cluster_->Create("/api/v1/namespaces/default/pods", R"({"metadata":{"name":"writer"},
        "spec":{"volumes":[{"persistentVolumeClaim":{"claimName":"hbase"}}]}})");
    cluster_->Edit("/api/v1/namespaces/default/persistentvolumeclaims/hbase",
                   R"({"metadata":{"finalizers":["kubernetes.io/pvc-protection"]}})");
    cluster_->Delete(path(RUNTIMES, "hbase"));
    cluster_->Delete(ALL_OF_IT);
    start();
    EXPECT_TRUE(cluster_->WaitFor([&] { return !keys(ALL_OF_IT).empty(); })) << picture();
}

TEST_F(KubernetesTls, ARuntimeOfTheSameNameHasAnotherCa)
{
    create("hbase");
    cluster_->Create("/api/v1/namespaces/fluid-system/secrets",
                     R"({"metadata":{"name":"goosefs-tls.default.hbase","annotations":{
                     "goosefs.data.fluid.io/runtime-uid":"former"}},
                     "type":"goosefs.data.fluid.io/tls","data":{"ca.crt":"Zm9ybWVy"}})");
    start();
    ASSERT_TRUE(wait_ready("hbase")) << picture();
    EXPECT_GT(certificate(ALL_OF_IT, "ca.crt").size(), 100u);
}

TEST_F(KubernetesTls, ASecretOfOthersIsLeftAlone)
{
    create("hbase");
    cluster_->Create(SECRETS, R"({"metadata":{"name":"hbase-worker-tls"},"type":"Opaque",
                                  "data":{"mine":"eA=="}})");
    start();
    ASSERT_TRUE(cluster_->WaitFor([&] { return cluster_->Tally()["PUT secrets"] >= 4; }));
    EXPECT_EQ(keys(path(SECRETS, "hbase-worker-tls")), "mine ");
    EXPECT_TRUE(cluster_->Paths("/statefulsets/").empty()) << "no pod starts without certificate";
    cluster_->Delete(path(SECRETS, "hbase-worker-tls"));
    EXPECT_TRUE(wait_ready("hbase")) << picture();
}

// All of its masters and workers would have to be replaced at once: the user decides when.
TEST_F(KubernetesTls, ARuntimeThatWasMadeWithoutStaysWithoutUntilTheUserWantsIt)
{
    create("hbase");
    cluster_->Edit(path(RUNTIMES, "hbase"),
                   R"({"spec":{"properties":{"goosefs.security.tls.dir":""}}})");
    start();
    ASSERT_TRUE(wait_ready("hbase")) << picture();
    cluster_->Edit(path(RUNTIMES, "hbase"), R"({"spec":{"properties":null}})");
    ASSERT_TRUE(cluster_->WaitQuiet());
    EXPECT_TRUE(cluster_->Paths("/secrets/").empty());

    cluster_->Edit(path(RUNTIMES, "hbase"),
                   R"({"spec":{"properties":{"goosefs.security.tls.dir":"/etc/goosefs-tls"}}})");
    ASSERT_TRUE(cluster_->WaitFor([&] { return cluster_->Paths("/secrets/").size() == 4; }));
    EXPECT_TRUE(cluster_->WaitFor([&] {
        for (const std::string &pod : cluster_->Paths("/pods/hbase-worker-")) {
            if (cluster_->Get(pod).text("metadata", "annotations", "goosefs.data.fluid.io/tls") ==
                "") {
                return false;
            }
        }
        return true;
    })) << picture();
}

} // namespace kube_run
