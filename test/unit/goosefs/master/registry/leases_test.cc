// The table of leases, with a clock of the test's own.
#include <algorithm>
#include <map>
#include <memory>
#include <random>
#include <set>
#include <vector>

#include <gtest/gtest.h>

#include <gfs/base/err.h>

extern "C" {
#include "registry/leases_priv.h"
}

namespace
{

constexpr uint64_t A = 11, B = 12, C = 13;

class Leases : public testing::Test
{
  protected:
    explicit Leases(gfsi_lease_limits limits = {})
    {
        EXPECT_EQ(gfsi_leases_new(&limits, &l), 0);
    }
    ~Leases() override
    {
        gfsi_leases_leave(l);
        Answers();
        while (gfsi_leases_next_change(l) != nullptr) {
        }
        gfsi_leases_free(l);
    }
    void SetUp() override
    {
        Enter({});
    }
    void Enter(std::vector<uint64_t> sessions)
    {
        ASSERT_EQ(gfsi_leases_enter(l, ++term, now, sessions.data(), sessions.size()), 0);
    }
    void Add(uint64_t session, uint64_t host = 0)
    {
        ASSERT_EQ(gfsi_leases_add(l, now, session, host != 0 ? host : session), 0);
    }
    struct Said {
        int rc = 0; // as gfsi_leases_ask
        std::set<uint64_t> granted;
        gfsi_lease_answer answer = {};
        gfsi_lease_answer former = {};
    };
    Said Ask(uint64_t session, std::vector<uint64_t> dirs = {}, uint64_t done = 0,
             uint32_t wait_ms = 700)
    {
        Said said;
        std::unique_ptr<bool[]> granted(new bool[dirs.size() + 1]());
        gfsi_lease_ask ask = {};
        ask.session = session;
        ask.host = session;
        ask.done = done;
        ask.wait_ms = wait_ms;
        ask.dirs = dirs.data();
        ask.n = dirs.size();
        ask.granted = granted.get();
        ask.call = reinterpret_cast<void *>(++calls);
        gfsi_leases_confirm(l, now);
        said.rc = gfsi_leases_ask(l, now, &ask, &said.answer, &said.former);
        for (size_t i = 0; i < dirs.size(); i++) {
            if (granted[i]) {
                said.granted.insert(dirs[i]);
            }
        }
        return said;
    }
    // All answers that come out now, by session; those of calls that fail by 0.
    std::map<uint64_t, gfsi_lease_answer> Answers()
    {
        std::map<uint64_t, gfsi_lease_answer> all;
        gfsi_lease_answer answer;
        while (gfsi_leases_next_answer(l, now, &answer)) {
            all[answer.session] = answer;
        }
        return all;
    }
    // 1: it may be made.
    int Begin(gfsi_lease_change *change, uint64_t session, std::vector<uint64_t> dirs)
    {
        change->session = session;
        for (uint64_t dir : dirs) {
            EXPECT_EQ(gfsi_lease_change_add(change, dir), 0);
        }
        return gfsi_leases_begin(l, now, change);
    }
    void Pass(int64_t ms)
    {
        for (int64_t end = now + ms; now < end;) {
            now = std::min(now + GFSI_LEASE_TICK, end);
            gfsi_leases_tick(l, now);
        }
    }
    gfsi_leases *l = nullptr;
    int64_t now = 1000000;
    uint64_t term = 0;
    uintptr_t calls = 0;
};

TEST_F(Leases, a_delegation_may_displace_readers_but_no_other_writer)
{
    Add(A);
    Add(B);
    ASSERT_EQ(Ask(B, {5}).granted.size(), 1u);
    EXPECT_FALSE(gfsi_leases_is_uncontended(l, now, A, 5, false));
    EXPECT_TRUE(gfsi_leases_is_uncontended(l, now, A, 5, true));

    gfsi_lease_change change{};
    ASSERT_EQ(Begin(&change, B, {5}), 1);
    gfsi_leases_end(l, now, &change);
    EXPECT_FALSE(gfsi_leases_is_uncontended(l, now, A, 5, true));
}

TEST_F(Leases, a_change_waits_until_the_holder_knows_of_it)
{
    gfsi_lease_change change = {};
    Add(A);
    EXPECT_EQ(Ask(A, {5, 6}).granted, (std::set<uint64_t>{5, 6}));
    EXPECT_EQ(Ask(A).rc, 0);
    ASSERT_EQ(Begin(&change, B, {5}), 0);
    const auto answers = Answers();
    ASSERT_EQ(answers.count(A), 1u) << "the call that waits is answered at once";
    EXPECT_EQ(answers.at(A).n, 1u);
    EXPECT_EQ(answers.at(A).recalled[0], 5u);
    EXPECT_EQ(gfsi_leases_next_change(l), nullptr);
    EXPECT_EQ(Ask(A, {5}, answers.at(A).recall - 1).rc, 1) << "told again, until it says so";
    EXPECT_EQ(gfsi_leases_next_change(l), nullptr);
    EXPECT_EQ(Ask(A, {5}, answers.at(A).recall).granted.size(), 0u);
    EXPECT_EQ(gfsi_leases_next_change(l), &change);
    EXPECT_EQ(change.rc, 0);
    gfsi_leases_end(l, now, &change);
    Answers();
    EXPECT_EQ(Ask(A, {5}, answers.at(A).recall).granted.size(), 0u) << "somebody changes it";
    Pass(GFSI_LEASE_HOT);
    EXPECT_EQ(Answers().count(A), 1u);
    EXPECT_EQ(Ask(A, {5}, answers.at(A).recall).granted.size(), 1u);
}

TEST_F(Leases, who_changes_a_directory_keeps_it_and_gets_it)
{
    gfsi_lease_change change = {};
    Add(A);
    Add(B);
    Ask(A, {5});
    EXPECT_EQ(Begin(&change, A, {5, 6}), 1);
    EXPECT_EQ(Ask(A, {6}).granted.size(), 1u);
    EXPECT_EQ(Ask(B, {5, 6}).granted.size(), 0u);
    gfsi_leases_end(l, now, &change);
    EXPECT_EQ(Ask(B, {5}).granted.size(), 0u);
    EXPECT_EQ(Ask(A, {5}).granted.size(), 1u);

    EXPECT_EQ(Begin(&change, B, {5}), 0);
    EXPECT_EQ(Ask(A, {5}, UINT64_MAX).granted.size(), 0u) << "two change it";
    EXPECT_EQ(gfsi_leases_next_change(l), &change);
    gfsi_leases_end(l, now, &change);
    EXPECT_EQ(Ask(B, {5}).granted.size(), 0u);
}

TEST_F(Leases, a_steady_writer_is_alone_again_a_second_after_the_other_one)
{
    gfsi_lease_change other = {};
    gfsi_lease_change own[2] = {};
    Add(A);
    ASSERT_EQ(Begin(&own[0], A, {5}), 1);
    ASSERT_EQ(Begin(&other, B, {5}), 1);

    // The writer's changes overlap, so the directory is never at rest.
    for (int i = 1; i <= 40; i++) {
        Pass(100);
        ASSERT_EQ(Begin(&own[i % 2], A, {5, 5}), 1);
        gfsi_leases_end(l, now, &own[1 - i % 2]);
        if (i == 20) {
            gfsi_leases_end(l, now, &other);
        }
        EXPECT_EQ(gfsi_leases_is_uncontended(l, now, A, 5, false), i >= 30) << i;
        EXPECT_EQ(Ask(A, {5}).granted.size(), i >= 30 ? 1u : 0u) << i;
    }
    gfsi_leases_end(l, now, &own[0]);
}

TEST_F(Leases, a_comparison_with_the_origin_delays_a_delegation_and_a_first_listing_does_not)
{
    Add(A);
    ASSERT_EQ(Ask(A, {5}).granted.size(), 1u);
    gfsi_leases_recall(l, now, 5);
    EXPECT_TRUE(gfsi_leases_is_recalled(l, A, 5));
    EXPECT_EQ(Ask(A, {5}, Ask(A).answer.recall).granted.size(), 0u);
    EXPECT_FALSE(gfsi_leases_is_recalled(l, A, 5));
    EXPECT_TRUE(gfsi_leases_is_uncontended(l, now, A, 5, false));

    gfsi_leases_contend(l, now, 5);
    EXPECT_FALSE(gfsi_leases_is_uncontended(l, now, A, 5, false));
    Pass(GFSI_LEASE_HOT);
    EXPECT_TRUE(gfsi_leases_is_uncontended(l, now, A, 5, false));
}

TEST_F(Leases, a_refresh_waits_for_earlier_recalls_and_not_for_later_ones)
{
    Add(A);
    Add(B);
    Ask(A, {5});
    Ask(B, {6});
    gfsi_leases_recall(l, now, 5);
    gfsi_lease_change refresh = {};
    refresh.recalled_by_ms = now;
    ASSERT_EQ(Begin(&refresh, 0, {}), 0);
    Pass(1);
    gfsi_leases_recall(l, now, 6);
    const uint64_t recall = Ask(A).answer.recall;
    EXPECT_EQ(gfsi_leases_next_change(l), nullptr);
    Ask(A, {}, recall);
    EXPECT_EQ(gfsi_leases_next_change(l), &refresh);
    gfsi_leases_end(l, now, &refresh);

    refresh.recalled_by_ms = now;
    ASSERT_EQ(Begin(&refresh, 0, {}), 0);
    Pass(GFSI_LEASE_MS + GFSI_LEASE_MARGIN);
    EXPECT_EQ(gfsi_leases_next_change(l), &refresh) << "the silent client's lease has ended";
    gfsi_leases_end(l, now, &refresh);
}

TEST_F(Leases, a_client_that_does_not_answer_delays_one_change)
{
    gfsi_lease_change change = {};
    Add(A);
    Ask(A, {5, 6});
    ASSERT_EQ(Begin(&change, B, {5}), 0);
    Pass(GFSI_LEASE_MS);
    EXPECT_EQ(gfsi_leases_next_change(l), nullptr);
    Pass(GFSI_LEASE_MARGIN);
    EXPECT_EQ(gfsi_leases_next_change(l), &change);
    gfsi_leases_end(l, now, &change);
    EXPECT_EQ(Begin(&change, B, {6}), 1) << "it has lost them all";
    gfsi_leases_end(l, now, &change);

    const Said said = Ask(A, {7});
    EXPECT_EQ(said.rc, 1);
    EXPECT_TRUE(said.answer.recalled_all);
    EXPECT_EQ(Ask(A, {7}, said.answer.recall).granted.size(), 0u) << "not for a minute";
    Pass(GFSI_LEASE_SILENT);
    EXPECT_EQ(Ask(A, {7}, said.answer.recall).granted.size(), 1u);
    gfsi_lease_stats stats;
    gfsi_leases_stats(l, &stats);
    EXPECT_EQ(stats.late, 1u);
}

TEST_F(Leases, one_host_can_delay_only_some_changes)
{
    int waited = 0;
    for (uint64_t i = 0; i < 10; i++) {
        gfsi_lease_change change = {};
        Add(100 + i, 7);
        Ask(100 + i, {5});
        if (Begin(&change, B, {5}) == 0) {
            waited++;
            Pass(GFSI_LEASE_MS + GFSI_LEASE_MARGIN);
            EXPECT_EQ(gfsi_leases_next_change(l), &change);
        }
        gfsi_leases_end(l, now, &change);
        Pass(GFSI_LEASE_HOT);
    }
    EXPECT_EQ(waited, GFSI_LEASE_LATE_MAX);
    Add(A);
    EXPECT_EQ(Ask(A, {5}).granted.size(), 1u) << "others go on";
}

TEST_F(Leases, asking_again_and_again_does_not_keep_what_was_recalled)
{
    gfsi_lease_change change = {};
    Add(A);
    Ask(A, {5});
    ASSERT_EQ(Begin(&change, B, {5}), 0);
    const int64_t begin = now;
    while (gfsi_leases_next_change(l) == nullptr) {
        ASSERT_LT(now, begin + GFSI_LEASE_MS + 2 * GFSI_LEASE_MARGIN);
        const Said said = Ask(A);
        ASSERT_EQ(said.rc, 1);
        ASSERT_LE(said.answer.lease_ms, std::max<int64_t>(0, begin + GFSI_LEASE_MS - now));
        Pass(GFSI_LEASE_TICK);
    }
    gfsi_leases_end(l, now, &change);
}

TEST_F(Leases, a_lease_ends_with_the_last_word_of_a_majority)
{
    Add(A);
    EXPECT_EQ(Ask(A, {5}).answer.lease_ms, (uint32_t)GFSI_LEASE_MS);
    Pass(1500);
    std::vector<uint64_t> none;
    gfsi_lease_ask ask = {};
    gfsi_lease_answer answer, former;
    ask.session = A;
    ASSERT_EQ(gfsi_leases_ask(l, now, &ask, &answer, &former), 1);
    EXPECT_EQ(answer.lease_ms, (uint32_t)GFSI_LEASE_MS - 1500);
    Pass(1000);
    ASSERT_EQ(gfsi_leases_ask(l, now, &ask, &answer, &former), 1);
    EXPECT_EQ(answer.lease_ms, 0u);
}

TEST_F(Leases, a_new_leader_waits_for_the_clients_of_the_former_one)
{
    gfsi_lease_change change = {}, other = {}, late = {};
    Add(A);
    Add(B);
    Ask(A, {5});
    ASSERT_EQ(Ask(B).rc, 0);
    ASSERT_EQ(Begin(&change, C, {5}), 0);
    gfsi_leases_leave(l);
    EXPECT_EQ(Answers().at(0).rc, GFS_ENOTLEADER);
    ASSERT_EQ(gfsi_leases_next_change(l), &change);
    EXPECT_EQ(change.rc, GFS_ENOTLEADER);
    gfsi_leases_end(l, now, &change);

    ASSERT_EQ(Begin(&change, C, {5}), 0) << "nothing is known yet";
    Enter({A, B});
    EXPECT_EQ(gfsi_leases_next_change(l), nullptr);
    const Said a = Ask(A, {5}, 77); // a number of the former leader
    EXPECT_TRUE(a.answer.recalled_all);
    EXPECT_TRUE(a.granted.empty());
    EXPECT_EQ(Ask(A, {}, a.answer.recall).rc, 0);
    EXPECT_EQ(gfsi_leases_next_change(l), nullptr);
    Ask(B, {}, Ask(B).answer.recall);
    EXPECT_EQ(gfsi_leases_next_change(l), &change);
    gfsi_leases_end(l, now, &change);

    gfsi_leases_leave(l);
    Answers();
    Enter({A, B});
    ASSERT_EQ(Begin(&other, C, {5}), 0);
    Pass(GFSI_LEASE_MS);
    EXPECT_EQ(gfsi_leases_next_change(l), nullptr);
    Pass(GFSI_LEASE_MARGIN);
    EXPECT_EQ(gfsi_leases_next_change(l), &other);
    gfsi_leases_end(l, now, &other);
    EXPECT_EQ(Begin(&late, C, {5}), 1);
    gfsi_leases_end(l, now, &late);
}

TEST_F(Leases, a_call_waits_as_long_as_it_wants_to)
{
    Add(A);
    for (int64_t wait : {1, 60, 300, 700, 5000, 100000}) {
        ASSERT_EQ(Ask(A, {}, 0, wait).rc, 0);
        const int64_t begin = now;
        while (Answers().empty()) {
            Pass(10);
            ASSERT_LE(now - begin, std::min<int64_t>(wait, GFSI_LEASE_REST_MAX) + GFSI_LEASE_TICK);
        }
        EXPECT_GE(now - begin, std::min<int64_t>(wait, GFSI_LEASE_REST_MAX) - GFSI_LEASE_TICK);
    }
    ASSERT_EQ(Ask(A).rc, 0);
    void *const waits = reinterpret_cast<void *>(calls);
    const Said said = Ask(A);
    EXPECT_EQ(said.rc, 0);
    EXPECT_EQ(said.former.call, waits) << "one call waits";
    EXPECT_TRUE(Answers().empty());
}

TEST_F(Leases, a_client_that_rests_has_nothing)
{
    gfsi_lease_change change = {};
    Add(A);
    EXPECT_EQ(Ask(A, {5}).granted.size(), 1u);
    ASSERT_EQ(Ask(A, {}, 0, GFSI_LEASE_REST_MAX).rc, 0);
    EXPECT_EQ(Begin(&change, B, {5}), 1);
    gfsi_leases_end(l, now, &change);
    Pass(GFSI_LEASE_HOT);
    EXPECT_TRUE(Answers().empty());
    const Said said = Ask(A, {5});
    EXPECT_EQ(said.granted.size(), 1u);
    EXPECT_NE(said.former.call, nullptr) << "it is used again";
}

TEST_F(Leases, a_silent_session_ends)
{
    Add(A);
    Add(B);
    Pass(GFSI_LEASE_SILENT / 2);
    Ask(A);
    Pass(GFSI_LEASE_SILENT / 2 + 1);
    EXPECT_EQ(gfsi_leases_next_silent(l, now), B);
    EXPECT_EQ(gfsi_leases_next_silent(l, now), 0u);
    EXPECT_EQ(Ask(B).rc, GFS_ENOENT);
}

class FewLeases : public Leases
{
  protected:
    FewLeases() : Leases({.sessions = 400, .of_session = 3, .all = 16})
    {
    }
};

TEST_F(FewLeases, what_does_not_fit_is_not_given)
{
    Add(A);
    Add(B);
    EXPECT_EQ(Ask(A, {1, 2, 3, 4}).granted, (std::set<uint64_t>{1, 2, 3}));
    EXPECT_EQ(Ask(B, {1, 2, 3}).granted.size(), 3u);
    for (uint64_t i = 0; i < 4; i++) {
        Add(100 + i);
        EXPECT_EQ(Ask(100 + i, {1, 2, 3}).granted.size(), i < 3 ? 3u : 1u);
    }
    EXPECT_EQ(Ask(A, {1}).granted.size(), 1u) << "it has that one";
    for (uint64_t i = 0; i < GFSI_LEASE_OF_HOST_MAX; i++) {
        Add(1000 + i, 7);
    }
    EXPECT_EQ(gfsi_leases_add(l, now, 2000, 7), GFS_EBUSY);
    EXPECT_EQ(gfsi_leases_add(l, now, 2000, 8), 0) << "another host";
}

TEST_F(FewLeases, a_session_at_its_limit_starts_over)
{
    Add(A);
    ASSERT_EQ(Ask(A, {1, 2, 3}).granted.size(), 3u);
    EXPECT_EQ(Ask(A).rc, 0) << "nothing is recalled while it wants no more";

    const Said said = Ask(A, {4});
    EXPECT_EQ(said.answer.n, 3u);
    EXPECT_EQ(Ask(A, {4}, said.answer.recall).granted.size(), 1u);
    EXPECT_TRUE(gfsi_leases_is_uncontended(l, now, A, 5, false));
}

TEST_F(Leases, of_many_recalls_the_answer_says_all)
{
    std::vector<uint64_t> dirs;
    gfsi_lease_change change = {};
    for (uint64_t i = 1; i <= 3 * GFSI_LEASE_TOLD_MAX; i++) {
        dirs.push_back(i);
    }
    Add(A);
    EXPECT_EQ(Ask(A, dirs).granted.size(), dirs.size());
    dirs.resize(2 * GFSI_LEASE_TOLD_MAX);
    ASSERT_EQ(Begin(&change, B, dirs), 0);
    const Said said = Ask(A);
    EXPECT_TRUE(said.answer.recalled_all);
    Ask(A, {}, said.answer.recall);
    EXPECT_EQ(gfsi_leases_next_change(l), &change);
    gfsi_leases_end(l, now, &change);
    EXPECT_EQ(Begin(&change, B, {3 * GFSI_LEASE_TOLD_MAX}), 1) << "the rest is gone, too";
    gfsi_leases_end(l, now, &change);
}

// ---- random clients ------------------------------------------------------------------------------

// Clients as they should be, some of them dead for a while; and changes that must never happen while one of them
// answers for a directory.
struct Client {
    uint64_t session = 0;
    uint64_t done = 0;
    int64_t until = 0; // of its lease
    std::set<uint64_t> dirs;
    int64_t asked = 0;
    void *call = nullptr; // that waits
    bool dead = false;

    void Hear(const gfsi_lease_answer &answer, const std::set<uint64_t> &granted)
    {
        call = nullptr;
        if (answer.recalled_all) {
            dirs.clear();
        }
        for (size_t i = 0; i < answer.n; i++) {
            dirs.erase(answer.recalled[i]);
        }
        dirs.insert(granted.begin(), granted.end());
        done = answer.recall;
        until = std::max(until, asked + answer.lease_ms);
    }
};

class RandomLeases : public Leases, public testing::WithParamInterface<unsigned>
{
  protected:
    void SetUp() override
    {
        Enter({});
        for (size_t i = 0; i < clients.size(); i++) {
            clients[i].session = A + i;
            Add(A + i);
        }
    }
    uint64_t Dir()
    {
        return 1 + random() % 20;
    }
    void Call(Client &client)
    {
        if (client.call != nullptr || client.dead) {
            return;
        }
        std::vector<uint64_t> dirs;
        if (random() % 2 == 0) {
            dirs = {Dir(), Dir()};
        }
        client.asked = now;
        const Said said = Ask(client.session, dirs, client.done);
        ASSERT_GE(said.rc, 0);
        client.call = said.rc == 0 ? reinterpret_cast<void *>(calls) : nullptr;
        if (said.rc == 1) {
            client.Hear(said.answer, said.granted);
        }
    }
    void Deliver()
    {
        for (const auto &answer : Answers()) {
            Client &client = clients[answer.first == 0 ? 0 : answer.first - A];
            if (answer.first != 0 && client.call == answer.second.call) {
                client.Hear(answer.second, {});
            }
        }
    }
    void Check(const gfsi_lease_change &change)
    {
        for (size_t i = 0; i < change.n; i++) {
            for (const Client &client : clients) {
                const uint64_t dir = gfsi_lease_change_dirs(&change)[i];
                ASSERT_FALSE(client.session != change.session && client.until > now &&
                             client.dirs.count(dir) != 0)
                    << "session " << client.session << " answers for " << dir;
            }
        }
    }
    void Change()
    {
        auto change = std::make_unique<gfsi_lease_change>();
        const uint64_t session = random() % 4 == 0 ? 0 : A + random() % clients.size();
        if (Begin(change.get(), session, {Dir(), Dir()}) == 1) {
            runs.push_back(change.release());
        } else {
            waits.push_back(change.release());
        }
    }
    void Go()
    {
        gfsi_lease_change *change;
        while ((change = gfsi_leases_next_change(l)) != nullptr) {
            waits.erase(std::find(waits.begin(), waits.end(), change));
            runs.push_back(change);
            made++;
        }
        for (const auto *run : runs) { // from its begin to its end
            ASSERT_NO_FATAL_FAILURE(Check(*run));
        }
        while (!runs.empty() && random() % 3 == 0) {
            gfsi_leases_end(l, now, runs.front());
            delete runs.front();
            runs.erase(runs.begin());
        }
    }
    std::mt19937 random{GetParam()};
    std::vector<Client> clients{5};
    std::vector<gfsi_lease_change *> runs, waits;
    int made = 0;
};

TEST_P(RandomLeases, nobody_answers_for_what_another_one_changes)
{
    for (int step = 0; step < 20000; step++) {
        Client &client = clients[random() % clients.size()];
        switch (random() % 8) {
        case 0:
            if (random() % 5 == 0) {
                Change();
            }
            break;
        case 1: client.dead = random() % 100 == 0; break;
        case 2: Pass(random() % 100); break;
        case 3: Deliver(); break;
        default: ASSERT_NO_FATAL_FAILURE(Call(client)); break;
        }
        ASSERT_NO_FATAL_FAILURE(Go());
        ASSERT_LT(waits.size(), 1000u) << "changes wait for ever";
        client.call = client.dead ? nullptr : client.call;
    }
    EXPECT_GT(made, 100) << "changes that had to wait";
    for (Client &client : clients) {
        client.dead = true;
    }
    for (int i = 0; i < 100; i++) {
        Pass(GFSI_LEASE_TICK);
        ASSERT_NO_FATAL_FAILURE(Go());
    }
    EXPECT_TRUE(waits.empty());
    for (auto *run : runs) {
        gfsi_leases_end(l, now, run);
        delete run;
    }
}

INSTANTIATE_TEST_SUITE_P(Seeds, RandomLeases, testing::Range(1u, 9u));

} // namespace
