// Loads, from their start to their end.
#include "unit/goosefs/master/service/loads/load_fixture.h"

using namespace gfs_test;

namespace
{

TEST_F(LoadService, complete_means_that_workers_have_every_byte)
{
    Add(2);
    Add(3);
    ASSERT_EQ(Start("a", {{"/m"}}).code, 0);
    const Reply reply = Finish("a");
    const auto *load = Load(reply);
    EXPECT_EQ(load->state, GOOSEFS__V1__LOAD_STATE__LOAD_COMPLETE) << load->error;
    EXPECT_EQ(load->files, 22u);
    EXPECT_EQ(load->files_done, 22u);
    EXPECT_EQ(load->bytes, 20500u);
    EXPECT_EQ(load->bytes_done, 20500u);
    EXPECT_EQ(Cached(), 20500u);
    EXPECT_NE(load->ended_ms, 0);
    EXPECT_EQ(load->n_missing, 0u);
}

TEST_F(LoadService, a_worker_gets_no_part_before_it_has_freed_what_it_should)
{
    FakeWorker &w = workers[1];
    const Reply status = OnLeader([](Caller &c) { return c.Stat("/m/f"); });
    Goosefs__V1__CachedFile file = GOOSEFS__V1__CACHED_FILE__INIT;
    Goosefs__V1__FreeRequest q = GOOSEFS__V1__FREE_REQUEST__INIT;

    file.inode_id = status.As<Goosefs__V1__GetStatusResponse>()->info->id;
    file.version_id = status.As<Goosefs__V1__GetStatusResponse>()->info->version_id;
    file.bytes = 500;
    w.reported = &file;
    BeatAll();
    q.path = const_cast<char *>("/m/f");
    const Reply freed = OnLeader(
        [&](Caller &c) { return c.Call(goosefs__v1__worker_master__descriptor, "Free", &q.base); });
    ASSERT_EQ(freed.code, 0) << freed.text;
    ASSERT_EQ(Start("a", {{"/m/f"}}).code, 0);
    ASSERT_TRUE(Eventually([&] { return Load(Get("a"))->files == 1; }));
    ASSERT_TRUE(Work(w));
    EXPECT_EQ(w.fetched, 0u);

    BeatAll();      // is told
    w.sequence = 1; // confirms
    EXPECT_EQ(Load(Finish("a"))->state, GOOSEFS__V1__LOAD_STATE__LOAD_COMPLETE);
    EXPECT_EQ(w.fetched, 500u);
}

TEST_F(LoadService, copies_are_on_as_many_workers)
{
    Add(2);
    Add(3);
    ASSERT_EQ(Start("a", {{"/m/d", 2}, {"/m/f", 3}}).code, 0);
    const Reply reply = Finish("a");
    EXPECT_EQ(Load(reply)->state, GOOSEFS__V1__LOAD_STATE__LOAD_COMPLETE) << Load(reply)->error;
    EXPECT_EQ(Load(reply)->bytes, 41500u);
    EXPECT_EQ(Cached(), 41500u);
}

TEST_F(LoadService, more_copies_than_workers_put_every_extent_on_each_worker)
{
    const uint64_t length = (uint64_t{5} << 30) / 2;
    uint64_t from_origin = 0;

    origin.Write("big", "");
    std::filesystem::resize_file(origin.path + "/big", length);
    for (uint64_t id = 1; id <= 20; id++) {
        workers[id].capacity = 2 * length;
        workers[id].id = id;
    }
    Add(20);
    refresh = true;
    ASSERT_EQ(Start("a", {{"/m/big", 1000}}).code, 0);
    const Reply reply = Finish("a");
    EXPECT_EQ(Load(reply)->state, GOOSEFS__V1__LOAD_STATE__LOAD_COMPLETE) << Load(reply)->error;
    EXPECT_EQ(Load(reply)->bytes_done, 20 * length);
    EXPECT_EQ(Load(reply)->files_done, 1u);
    EXPECT_EQ(Load(reply)->targets[0]->copies, 16u);
    for (const auto &entry : workers) {
        EXPECT_EQ(entry.second.fetched, length) << entry.first;
        from_origin += entry.second.fetched - entry.second.copied;
    }
    EXPECT_EQ(from_origin, length);
}

TEST_F(LoadService, a_worker_that_is_too_small_for_its_copy_is_named)
{
    workers[2].capacity = 10000;
    Add(2);
    // The leader has waited for all workers by then.
    ASSERT_EQ(Start("first", {{"/m/f", 3}}).code, 0);
    ASSERT_EQ(Load(Finish("first"))->state, GOOSEFS__V1__LOAD_STATE__LOAD_COMPLETE);
    ASSERT_EQ(Start("a", {{"/m/d", 3}}).code, 0);
    const Reply reply = Finish("a");
    EXPECT_EQ(Load(reply)->state, GOOSEFS__V1__LOAD_STATE__LOAD_FAILED);
    EXPECT_NE(std::string(Load(reply)->error).find("the cache of worker worker-2 keeps"),
              std::string::npos)
        << Load(reply)->error;
    EXPECT_EQ(Cached(), 1000u) << "only the first load has fetched anything";
}

TEST_F(LoadService, a_worker_that_has_no_room_left_is_named)
{
    Add(2).full = true;
    ASSERT_EQ(Start("a", {{"/m/f", 2}}).code, 0);
    const Reply reply = Finish("a");
    EXPECT_EQ(Load(reply)->state, GOOSEFS__V1__LOAD_STATE__LOAD_FAILED);
    EXPECT_STREQ(Load(reply)->error,
                 "1 of 1 files are not cached: no space in the cache (worker worker-2)");
}

TEST_F(LoadService, a_decommissioned_worker_gets_no_part)
{
    Goosefs__V1__DecommissionRequest q = GOOSEFS__V1__DECOMMISSION_REQUEST__INIT;
    uint64_t id = Add(2).id;

    q.workers = &id;
    q.n_workers = 1;
    q.begin = true;
    const Reply reply = OnLeader([&](Caller &c) {
        return c.Call(goosefs__v1__worker_master__descriptor, "Decommission", &q.base);
    });
    ASSERT_EQ(reply.code, 0) << reply.text;
    ASSERT_EQ(Start("a", {{"/m"}}).code, 0);
    EXPECT_EQ(Load(Finish("a"))->state, GOOSEFS__V1__LOAD_STATE__LOAD_COMPLETE);
    EXPECT_EQ(workers[1].fetched, 20500u);
    EXPECT_EQ(workers[2].fetched, 0u);
}

TEST_F(LoadService, a_file_below_several_of_its_paths_counts_once)
{
    ASSERT_EQ(Start("a", {{"/m"}}).code, 0);
    const uint64_t files = Load(Finish("a"))->files;
    const uint64_t bytes = Load(Get("a"))->bytes;
    ASSERT_EQ(Start("b", {{"/m/d"}, {"/m"}, {"/"}, {"/m"}}).code, 0);
    Reply reply = Finish("b");
    EXPECT_EQ(Load(reply)->files, files);
    EXPECT_EQ(Load(reply)->bytes, bytes);
    Add(2);
    ASSERT_EQ(Start("c", {{"/m"}, {"/m/d", 2}}).code, 0);
    reply = Finish("c");
    EXPECT_EQ(Load(reply)->state, GOOSEFS__V1__LOAD_STATE__LOAD_COMPLETE) << Load(reply)->error;
    EXPECT_EQ(Load(reply)->files, files);
    EXPECT_GT(Load(reply)->bytes, bytes) << "some are wanted twice";
}

TEST_F(LoadService, what_the_origin_does_not_give_is_named)
{
    workers[1].refused = {"d/7"};
    ASSERT_EQ(Start("a", {{"/m"}}).code, 0);
    const Reply reply = Finish("a");
    const auto *load = Load(reply);
    EXPECT_EQ(load->state, GOOSEFS__V1__LOAD_STATE__LOAD_FAILED);
    EXPECT_EQ(load->files_missing, 1u);
    ASSERT_EQ(load->n_missing, 1u);
    EXPECT_STREQ(load->missing[0]->path, "/m/d/7");
    EXPECT_STREQ(load->missing[0]->error, "the origin said no");
}

TEST_F(LoadService, one_that_does_not_fit_fails_with_both_numbers)
{
    workers[1].capacity = 20000;
    BeatAll();
    ASSERT_EQ(Start("a", {{"/m"}}).code, 0);
    const Reply reply = Finish("a");
    const auto *load = Load(reply);
    EXPECT_EQ(load->state, GOOSEFS__V1__LOAD_STATE__LOAD_FAILED);
    EXPECT_EQ(load->capacity, 20000u);
    EXPECT_EQ(load->bytes, 20500u);
    EXPECT_NE(std::string(load->error).find("20500 and 20000"), std::string::npos) << load->error;
    EXPECT_EQ(workers[1].fetched, 0u);
}

TEST_F(LoadService, it_goes_on_under_another_leader)
{
    Add(2);
    ASSERT_EQ(Start("a", {{"/m"}}).code, 0);
    ASSERT_TRUE(Eventually([&] {
        BeatAll();
        Work(workers[1], 3);
        return workers[1].fetched > 0;
    }));
    const uint64_t before = workers[1].fetched;
    cluster.Stop(cluster.Leader(), 0);
    const Reply reply = Finish("a");
    EXPECT_EQ(Load(reply)->state, GOOSEFS__V1__LOAD_STATE__LOAD_COMPLETE) << Load(reply)->error;
    EXPECT_EQ(Cached(), 20500u);
    EXPECT_GT(before, 0u);
    EXPECT_EQ(workers[1].fetched + workers[2].fetched, 20500u) << "nothing is fetched twice";
}

TEST_F(LoadService, others_take_over_from_a_worker_that_is_lost)
{
    Add(2);
    ASSERT_EQ(Start("a", {{"/m"}}).code, 0);
    ASSERT_TRUE(Eventually([&] {
        BeatAll();
        Work(workers[1], 3);
        return workers[1].fetched > 0;
    }));
    workers[1].lives = false;
    const Reply reply = Finish("a");
    EXPECT_EQ(Load(reply)->state, GOOSEFS__V1__LOAD_STATE__LOAD_COMPLETE) << Load(reply)->error;
    EXPECT_EQ(workers[2].fetched, 20500u);
}

TEST_F(LoadService, a_file_that_changes_is_loaded_as_it_is_now)
{
    workers[1].changed = {"f"};
    ASSERT_EQ(Start("a", {{"/m/f"}}).code, 0);
    origin.Write("f", std::string(700, 'z'));
    const Reply reply = Finish("a");
    EXPECT_EQ(Load(reply)->state, GOOSEFS__V1__LOAD_STATE__LOAD_COMPLETE) << Load(reply)->error;
    EXPECT_EQ(Load(reply)->bytes, 700u);
}

TEST_F(LoadService, it_can_be_stopped_and_forgotten)
{
    ASSERT_EQ(Start("a", {{"/m"}}).code, 0);
    Reply reply = Stop("a");
    ASSERT_EQ(reply.code, 0) << reply.text;
    EXPECT_EQ(reply.As<Goosefs__V1__StopLoadResponse>()->load->state,
              GOOSEFS__V1__LOAD_STATE__LOAD_STOPPED);
    EXPECT_EQ(Load(Get("a"))->state, GOOSEFS__V1__LOAD_STATE__LOAD_STOPPED);
    EXPECT_EQ(Get("").As<Goosefs__V1__GetLoadsResponse>()->n_loads, 1u);
    ASSERT_EQ(Stop("a", true).code, 0);
    EXPECT_EQ(Get("a").code, GFS_ENOENT);
    EXPECT_EQ(Stop("a").code, GFS_ENOENT);
    EXPECT_EQ(Get("").As<Goosefs__V1__GetLoadsResponse>()->n_loads, 0u);
}

TEST_F(LoadService, the_same_id_is_the_same_load)
{
    ASSERT_EQ(Start("a", {{"/m/d"}}).code, 0);
    EXPECT_EQ(Start("a", {{"/m/d/"}}).code, 0);
    EXPECT_EQ(Start("a", {{"/m"}}).code, GFS_EEXIST);
    EXPECT_EQ(Get("").As<Goosefs__V1__GetLoadsResponse>()->n_loads, 1u);
}

TEST_F(LoadService, bad_requests_are_refused)
{
    EXPECT_EQ(Start("a", {}).code, GFS_EINVAL);
    EXPECT_EQ(Start("", {{"/m"}}).code, GFS_EINVAL);
    EXPECT_EQ(Start("a b", {{"/m"}}).code, GFS_EINVAL);
    EXPECT_EQ(Start(std::string(129, 'a'), {{"/m"}}).code, GFS_EINVAL);
    EXPECT_EQ(Start("a", {{"m"}}).code, GFS_EINVAL);
    EXPECT_EQ(Start("a", std::vector<Target>(65, {"/m"})).code, GFS_EINVAL);
    EXPECT_EQ(Start("a", std::vector<Target>(5, {"/" + std::string(4000, 'a')})).code, GFS_EINVAL);
    EXPECT_EQ(Get("").As<Goosefs__V1__GetLoadsResponse>()->n_loads, 0u);
}

TEST_F(LoadService, a_path_that_is_not_there_is_told)
{
    ASSERT_EQ(Start("a", {{"/m/nothing"}}).code, 0);
    const Reply reply = Finish("a");
    EXPECT_EQ(Load(reply)->state, GOOSEFS__V1__LOAD_STATE__LOAD_FAILED);
    EXPECT_NE(std::string(Load(reply)->error).find("/m/nothing does not exist"), std::string::npos)
        << Load(reply)->error;
}

TEST_F(LoadService, a_new_listing_finds_what_is_new)
{
    ASSERT_EQ(Start("a", {{"/"}}).code, 0);
    EXPECT_EQ(Load(Finish("a"))->files, 22u);
    origin.Write("d/new", "new");
    refresh = true;
    ASSERT_EQ(Start("b", {{"/"}}).code, 0);
    EXPECT_EQ(Load(Finish("b"))->files, 23u);
}

TEST_F(LoadService, workers_are_told_their_share_of_the_limit)
{
    ASSERT_EQ(Start("a", {{"/m"}}, 1000).code, 0);
    EXPECT_TRUE(Eventually([&] {
        BeatAll();
        return Work(workers[1], 0) && rate != 0;
    }));
    EXPECT_LE(rate, 1001u);
    EXPECT_EQ(Load(Get("a"))->bytes_per_s, 1000u);
}

TEST_F(LoadService, what_links_lead_to_is_loaded_and_counts_once)
{
    std::filesystem::create_symlink("../f", origin.Sub("d/link"));
    std::filesystem::create_symlink("../d", origin.Sub("d/loop"));
    std::filesystem::create_symlink("nowhere", origin.Sub("d/dangling"));
    refresh = true;
    ASSERT_EQ(Start("a", {{"/m/d"}}).code, 0);
    const Reply reply = Finish("a");
    EXPECT_EQ(Load(reply)->state, GOOSEFS__V1__LOAD_STATE__LOAD_COMPLETE) << Load(reply)->error;
    EXPECT_EQ(Load(reply)->files, 22u);
    EXPECT_EQ(Load(reply)->bytes, 20000u);
    EXPECT_EQ(Cached(), 20500u) << "with the file outside of the directory";
}

TEST_F(LoadService, it_ends_although_each_round_finds_a_new_file)
{
    int added = 0;

    ASSERT_EQ(Start("a", {{"/m/d"}}).code, 0);
    EXPECT_TRUE(Eventually([&] {
        const std::string name = "d/new" + std::to_string(added++);

        origin.Write(name, "bytes");
        EXPECT_EQ(OnLeader([&](Caller &c) { return c.Stat("/m/" + name, 0); }).code, 0);
        BeatAll();
        Work(workers[1], 7); // a round takes several calls
        return Load(Get("a"))->state != GOOSEFS__V1__LOAD_STATE__LOAD_RUNNING;
    }));
    EXPECT_EQ(Load(Get("a"))->state, GOOSEFS__V1__LOAD_STATE__LOAD_COMPLETE);
    EXPECT_GE(Cached(), 20000U);
}

// Index pages of Apache have "1.2K".
TEST_F(LoadService, lengths_that_an_index_does_not_tell_are_asked_for)
{
    gfs_http *http = gfs_http_new();
    gfs_err err = GFS_ERR_INIT;
    auto handle = [](const gfs_http_request *request, gfs_http_response *response, void *) {
        const std::string path = request->path;
        std::string body(1234, 'b');
        if (path == "/w/") {
            body = "<html><head><title>Index of /w</title></head><body><h1>Index of /w</h1><pre>"
                   "<a href=\"../\">../</a>\n";
            for (int i = 0; i < 300; i++) {
                const std::string name = "f" + std::to_string(i);
                body += "<a href=\"" + name + "\">" + name + "</a>  2026-11-02 11:30  1.2K\n";
            }
            body += "</pre></body></html>";
            response->content_type = "text/html";
        }
        gfs_buf_append(&response->body, body.data(), body.size());
    };

    ASSERT_EQ(gfs_http_route(http, "/w/", handle, nullptr), 0);
    ASSERT_EQ(gfs_http_start(http, "127.0.0.1:0", &err), 0) << err.text;
    const std::string uri = "http://127.0.0.1:" + std::to_string(gfs_http_port(http)) + "/w/";
    ASSERT_EQ(OnLeader([&](Caller &c) { return c.Mount("/w", uri); }).code, 0);
    ASSERT_EQ(Start("a", {{"/w"}}).code, 0);
    const Reply reply = Finish("a");
    EXPECT_EQ(Load(reply)->state, GOOSEFS__V1__LOAD_STATE__LOAD_COMPLETE) << Load(reply)->error;
    EXPECT_EQ(Load(reply)->files, 300u);
    EXPECT_EQ(Load(reply)->bytes, 300u * 1234u);
    EXPECT_EQ(Cached(), 300u * 1234u);
    gfs_http_free(http);
}

TEST_F(LoadService, only_a_load_that_has_ended_makes_room_for_another_one)
{
    for (int i = 0; i < 256; i++) {
        ASSERT_EQ(Start("load-" + std::to_string(i), {{"/m/f"}}).code, 0) << i;
        if (i % 16 == 0) {
            BeatAll();
        }
    }
    EXPECT_EQ(Start("more", {{"/m/f"}}).code, GFS_EBUSY);
    EXPECT_EQ(Stop("load-100").code, 0);
    EXPECT_EQ(Start("more", {{"/m/f"}}).code, 0);
    EXPECT_EQ(Get("load-100").code, GFS_ENOENT);
    EXPECT_EQ(Load(Finish("more"))->state, GOOSEFS__V1__LOAD_STATE__LOAD_COMPLETE);
}

} // namespace
