// The worker's table of mounts.
#include <gtest/gtest.h>

#include "../ufs/fake_server.h"

extern "C" {
#include "mounts.h"
}

namespace
{

// An empty `uri` unmounts.
void Publish(gfsi_worker_mounts *mounts, uint64_t epoch, std::string uri)
{
    Goosefs__V1__WorkerHeartbeatResponse response = GOOSEFS__V1__WORKER_HEARTBEAT_RESPONSE__INIT;
    Goosefs__V1__MountInfo mount = GOOSEFS__V1__MOUNT_INFO__INIT;
    Goosefs__V1__MountInfo *list[] = {&mount};

    mount.id = 1;
    mount.ufs_uri = uri.data();
    response.mounts = list;
    response.n_mounts = uri.empty() ? 0 : 1;
    response.mounts_changed = 1;
    response.mounts_epoch = epoch;
    response.next_mount_id = 2;
    gfsi_worker_mounts_take(mounts, &response);
}

// Else a worker that stops would wait for a snapshot of any size.
TEST(Mounts, a_stop_cancels_the_requests_of_a_mount_that_has_left_the_table)
{
    const FakeServer server(
        [](const FakeRequest &) { return FakeServer::Answer("200 OK", "", "x"); });
    gfsi_worker_mounts *mounts = gfsi_worker_mounts_new("", nullptr);
    const auto use = [](void *arg, gfs_ufs *ufs, gfs_err *err) {
        auto *table = static_cast<gfsi_worker_mounts *>(arg);
        gfs_ufs_stat stat;

        Publish(table, 2, "");
        EXPECT_EQ(0, gfs_ufs_stat_path(ufs, "f", &stat, err));
        gfsi_worker_mounts_cancel(table);
        return gfs_ufs_stat_path(ufs, "f", &stat, err);
    };

    Publish(mounts, 1, server.Url());
    EXPECT_EQ(GFS_ECANCELLED, gfsi_worker_mounts_use(mounts, 1, use, mounts, nullptr));
    gfsi_worker_mounts_free(mounts);
}

} // namespace
