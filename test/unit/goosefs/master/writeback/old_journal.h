// A disk snapshot of a single master's journal.
#ifndef GFS_TEST_MASTER_OLD_JOURNAL_H
#define GFS_TEST_MASTER_OLD_JOURNAL_H

#include "unit/goosefs/master/cluster_fixture.h"

namespace gfs_test
{

// Both calls kill the master, and start it again.
class OldJournal
{
  public:
    OldJournal(Cluster &cluster, const Scratch &state)
        : cluster_(cluster), journal_(state.Sub("journal-1")), copy_(state.Sub("old-journal"))
    {
    }
    void Keep()
    {
        cluster_.Stop(1, 0);
        std::filesystem::remove_all(journal_ + "/metastore");
        std::filesystem::copy(journal_, copy_, std::filesystem::copy_options::recursive);
        Start();
    }
    void RollBack()
    {
        cluster_.Stop(1, 0);
        std::filesystem::remove_all(journal_);
        std::filesystem::rename(copy_, journal_);
        Start();
    }

  private:
    void Start()
    {
        cluster_.StartAll([](gfs_master_opts &o) { o.worker_timeout_ms = 10000; });
    }

    Cluster &cluster_;
    const std::string journal_;
    const std::string copy_;
};

} // namespace gfs_test

#endif
