// The webhook for pods, its certificate and the API server's configuration, with both programs as they run.
#include "unit/controller/kubernetes/run.h"

#include "support/api_server_client.h"
#include "support/net.h"

#include <gfs/kube/client.h>

#include "support/paths.h"

namespace kube_run
{

const char CONFIGURATIONS[] = "/apis/admissionregistration.k8s.io/v1/mutatingwebhookconfigurations";
const char CERTIFICATE[] = "/api/v1/namespaces/fluid-system/secrets/goosefs-webhook";

class KubernetesWebhook : public KubernetesRun
{
  protected:
    void SetUp() override
    {
        KubernetesRun::SetUp();
        setenv("GFS_WEBHOOK", "1", 1);
    }

    void TearDown() override
    {
        unsetenv("GFS_WEBHOOK");
        KubernetesRun::TearDown();
    }

    void configure()
    {
        cluster_->Create(CONFIGURATIONS, R"({"metadata":{"name":"goosefs-webhook"},"webhooks":[
            {"name":"pods.goosefs.data.fluid.io","timeoutSeconds":2,
             "clientConfig":{"service":{"name":"goosefs-webhook"}}}]})");
    }

    // What the API server trusts, base64.
    std::string trusted()
    {
        fake::Json config = cluster_->Get(path(CONFIGURATIONS, "goosefs-webhook"));
        fake::Json webhook(json_incref(json_array_get(config.at("webhooks"), 0)));

        EXPECT_EQ(json_integer_value(webhook.at("timeoutSeconds")), 2) << "the rest stays";
        return webhook.text("clientConfig", "caBundle");
    }

    std::string certificate(const char *name)
    {
        return cluster_->Get(CERTIFICATE).text("data", name);
    }

    bool certified()
    {
        return certificate("tls.crt") != "" && trusted() == certificate("ca.crt");
    }

    // One replica of the webhook.
    uint16_t serve()
    {
        uint16_t port = FreePort();
        std::string listen = "--listen=127.0.0.1:" + std::to_string(port);
        std::string config = "--kubeconfig=" + dir_ + "/kubeconfig";
        std::string program = GFS_FLUID_CONTROLLER, command = "webhook";
        char *argv[] = {program.data(), command.data(), listen.data(), config.data(), nullptr};
        pid_t pid = -1;

        EXPECT_EQ(posix_spawn(&pid, program.c_str(), nullptr, nullptr, argv, environ), 0);
        pids_.push_back(pid);
        return port;
    }
};

TEST_F(KubernetesWebhook, TheApiServerIsToldWhomToTrustAndPodsGetAffinity)
{
    configure();
    create("hbase");
    start();
    ASSERT_TRUE(wait_ready("hbase")) << picture();
    ASSERT_TRUE(cluster_->WaitFor([&] { return certified(); }));

    const std::string question = R"({"request":{"uid":"u","namespace":"default",
        "resource":{"resource":"pods"},"object":{
        "metadata":{"labels":{"fuse.serverful.fluid.io/inject":"true"}},
        "spec":{"volumes":[{"name":"v","persistentVolumeClaim":{"claimName":"hbase"}}]}}}})";
    char *ca = gfs_kube_secret_text(cluster_->Get(CERTIFICATE).get(), "ca.crt");
    uint16_t ports[] = {serve(), serve()};

    for (uint16_t port : ports) {
        ApiServerClient client(port, ca);
        bool answered = false;

        // Its copy of the Datasets may come after its certificate.
        for (int i = 0; i < 600 && !answered; i++) {
            answered = client.Ask(question, "/mutate-pods?timeout=2s") == 200 &&
                       client.answer.find("JSONPatch") != std::string::npos;
            usleep(answered ? 0 : 100000);
        }
        EXPECT_TRUE(answered) << client.answer;
    }
    free(ca);
    end(SIGTERM); // the controller
    EXPECT_EQ(end(SIGTERM), 0);
    EXPECT_EQ(end(SIGTERM), 0);
}

TEST_F(KubernetesWebhook, PodsGetSidecarsUntilEachNodeHasTheNodePlugin)
{
    configure();
    create("hbase");
    start();
    ASSERT_TRUE(wait_ready("hbase")) << picture();
    ASSERT_TRUE(cluster_->WaitFor([&] { return certified(); }));

    const std::string question = R"({"request":{"uid":"u","namespace":"default",
        "resource":{"resource":"pods"},"object":{
        "metadata":{"labels":{"serverless.fluid.io/inject":"true"}},
        "spec":{"volumes":[{"name":"v","persistentVolumeClaim":{"claimName":"hbase"}}]}}}})";
    char *ca = gfs_kube_secret_text(cluster_->Get(CERTIFICATE).get(), "ca.crt");
    ApiServerClient client(serve(), ca);
    auto becomes = [&](bool patched) {
        for (int i = 0; i < 600; i++) {
            if (client.Ask(question, "/mutate-pods?timeout=2s") == 200 &&
                (client.answer.find("JSONPatch") != std::string::npos) == patched &&
                client.answer.find("warnings") == std::string::npos) {
                return true;
            }
            usleep(100000);
        }
        return false;
    };

    free(ca);
    EXPECT_TRUE(becomes(true)) << client.answer;
    cluster_->Create("/apis/apps/v1/namespaces/fluid-system/daemonsets",
                     R"({"metadata":{"name":"csi-nodeplugin-fluid","namespace":"fluid-system",
                         "labels":{"app":"csi-nodeplugin-fluid"}},"status":{"desiredNumberScheduled":1000}})");
    EXPECT_TRUE(becomes(false)) << client.answer;
    end(SIGTERM); // the controller
    EXPECT_EQ(end(SIGTERM), 0);
}

TEST_F(KubernetesWebhook, TheNextControllerKeepsTheCertificateAndMendsTheConfiguration)
{
    start();
    ASSERT_TRUE(cluster_->WaitFor(
        [&] { return cluster_->Tally()["GET mutatingwebhookconfigurations"] > 0; }));
    EXPECT_EQ(certificate("tls.crt"), "") << "nobody would trust it";
    configure();
    ASSERT_TRUE(cluster_->WaitFor([&] { return certified(); }));
    end(SIGKILL);

    const std::string before = certificate("tls.crt");

    cluster_->Delete(path(CONFIGURATIONS, "goosefs-webhook"));
    configure();
    start();
    ASSERT_TRUE(cluster_->WaitFor([&] { return certified(); }));
    EXPECT_EQ(certificate("tls.crt"), before);
    EXPECT_EQ(cluster_->Get(CERTIFICATE).text("data", "ca.key"), "") << "the CA's key is not kept";
}

TEST_F(KubernetesWebhook, KilledAtAnyWriteTheApiServerTrustsWhatIsShown)
{
    for (size_t step = 1; step <= 2; step++) {
        for (bool after : {false, true}) {
            SCOPED_TRACE("write " + std::to_string(step) + (after ? ", after it" : ", before it"));
            fresh();
            configure();
            std::atomic<bool> killed = false;
            start();
            kill_at(step, after, &killed);
            ASSERT_TRUE(cluster_->WaitFor([&] { return killed || certified(); }));
            cluster_->AtWrite(0, false, nullptr);
            end(SIGKILL);
            EXPECT_TRUE(certificate("tls.crt") == "" || certified());
            start();
            EXPECT_TRUE(cluster_->WaitFor([&] { return certified(); }));
            end(SIGKILL);
        }
    }
}

} // namespace kube_run
