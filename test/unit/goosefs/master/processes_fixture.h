// Three masters as processes.
#ifndef GFS_TEST_MASTER_PROCESSES_FIXTURE_H
#define GFS_TEST_MASTER_PROCESSES_FIXTURE_H

#include <signal.h>
#include <spawn.h>
#include <sys/wait.h>

#include "unit/goosefs/master/cluster_fixture.h"
#include "support/paths.h"

extern char **environ;

namespace gfs_test
{

class Processes
{
  public:
    explicit Processes(const std::string &dir, int checkpoint_entries = 40)
        : dir_(dir), checkpoint_("--checkpoint-entries=" + std::to_string(checkpoint_entries))
    {
        for (int i = 1; i <= 3; i++) {
            Start(i);
        }
    }
    ~Processes()
    {
        for (int i = 1; i <= 3; i++) {
            Kill(i, SIGTERM);
        }
    }
    void Start(int i)
    {
        std::string host = Host(i);
        std::string addresses;
        for (int k = 1; k <= 3; k++) {
            addresses += (k > 1 ? "," : "") + Host(k) + ":" + std::to_string(kJournal);
        }
        std::vector<std::string> args = {GOOSEFS_MASTER,
                                         "--hostname=" + host,
                                         "--bind-host=" + host,
                                         "--rpc-port=" + std::to_string(kRpc),
                                         "--web-port=" + std::to_string(kWeb),
                                         "--journal-port=" + std::to_string(kJournal),
                                         "--journal-addresses=" + addresses,
                                         "--journal-folder=" + dir_ + "/" + std::to_string(i),
                                         "--local-roots=/",
                                         checkpoint_,
                                         "--log-level=warn"};
        std::vector<char *> argv;
        for (std::string &a : args) {
            argv.push_back(a.data());
        }
        argv.push_back(nullptr);
        ASSERT_EQ(posix_spawn(&pid_[i], GOOSEFS_MASTER, nullptr, nullptr, argv.data(), environ), 0);
    }
    void Kill(int i, int signal_number)
    {
        int status = 0;
        ASSERT_EQ(kill(pid_[i], signal_number), 0);
        ASSERT_EQ(waitpid(pid_[i], &status, 0), pid_[i]);
        if (signal_number == SIGTERM) {
            EXPECT_TRUE(WIFEXITED(status) && WEXITSTATUS(status) == 0) << status;
        }
    }

    // Still runs.
    bool Lives(int i) const
    {
        return waitpid(pid_[i], nullptr, WNOHANG) == 0;
    }

  private:
    std::string dir_;
    std::string checkpoint_;
    pid_t pid_[4] = {0, 0, 0, 0};
};

inline int LeaderNow()
{
    for (int i = 1; i <= 3; i++) {
        Reply r = Caller(Cluster::Rpc(i)).Info();
        for (int k = 1; r.code == 0 && k <= 3; k++) {
            if (r.As<Goosefs__V1__GetMasterInfoResponse>()->leader_rpc_address == Cluster::Rpc(k)) {
                return k;
            }
        }
    }
    return 1;
}

} // namespace gfs_test

#endif
