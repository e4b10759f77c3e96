// What is answered from memory is compared with a model of the masters, while answers, changes and recalls overtake
// each other.
#include "dircache/names_priv.h"

#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <numeric>
#include <optional>
#include <random>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include <gfs/base/err.h>

namespace
{

struct File {
    uint64_t id = 0;
    uint32_t mode = 0;
    bool open = false;
    bool operator==(const File &o) const
    {
        return id == o.id && mode == o.mode && open == o.open;
    }
};

using Dir = std::map<std::string, File>;

struct Info {
    Info(uint64_t dir, std::string name, const File &file) : name_(std::move(name))
    {
        info.parent_id = dir;
        info.name = name_.data();
        info.id = info.node = file.id;
        info.mode = file.mode;
        info.open = file.open;
    }
    Info(const Info &) = delete;
    Info &operator=(const Info &) = delete;
    Goosefs__V1__FileInfo info = GOOSEFS__V1__FILE_INFO__INIT;

  private:
    std::string name_;
};

File Unpack(const uint8_t *data, size_t length)
{
    Goosefs__V1__FileInfo *info = goosefs__v1__file_info__unpack(nullptr, length, data);
    EXPECT_NE(info, nullptr);
    const File file{info->id, info->mode, info->open != 0};
    goosefs__v1__file_info__free_unpacked(info, nullptr);
    return file;
}

class World
{
  public:
    explicit World(unsigned seed) : random_(seed)
    {
        gfsi_names_opts opts = {};
        opts.bytes_max = 20000;
        opts.dir_max = seed % 2 * 100; // else some names are too many
        opts.by_inode = true;
        opts.lose = [](void *arg, uint64_t node) {
            static_cast<World *>(arg)->kernel_.erase(node);
        };
        opts.arg = this;
        EXPECT_EQ(gfsi_names_new(&opts, &names_), 0);
        gfs_buf_init(&buf_, 1 << 20);
    }
    ~World()
    {
        gfsi_names_free(names_);
        gfs_buf_fini(&buf_);
    }

    void Step()
    {
        now_ += Any(20);
        switch (Any(12)) {
        case 0: Grant(); break;
        case 1: gfsi_names_extend(names_, now_ + 300); break;
        case 2: ChangeElsewhere(); break;
        case 3:
        case 4: BeginChange(); break;
        case 5: BeginLookup(); break;
        case 6: BeginList(); break;
        default: Deliver(); break;
        }
        gfsi_names_trim(names_, now_);
        EXPECT_LE(gfsi_names_bytes(names_), 20000u);
        Check();
    }
    int answers = 0, absences = 0, lists = 0, tells = 0;

  private:
    uint64_t Any(uint64_t n)
    {
        return random_() % n;
    }
    uint64_t AnyDir()
    {
        return 1 + Any(3);
    }
    std::string AnyName()
    {
        return std::string(1, static_cast<char>('a' + Any(8)));
    }

    void Grant()
    {
        const uint64_t dir = AnyDir();
        gfsi_names_grant(names_, dir, index_, Any(4) == 0 ? now_ + 200 : INT64_MAX);
    }

    // The masters' part of a change. Returns what it says of each name.
    void Apply(uint64_t dir, const std::string &name, uint64_t to, const std::string &to_name,
               int what)
    {
        Dir &d = dirs_[dir];
        auto at = d.find(name);
        index_++;
        if (what == 0 && at == d.end()) {
            d[name] = File{next_id_++, 0, Any(3) == 0};
        } else if (what == 1 && at != d.end()) {
            d.erase(at);
        } else if (what == 2 && at != d.end() && (dir != to || name != to_name)) {
            const File file = at->second;
            d.erase(at);
            dirs_[to][to_name] = file;
        } else if (what == 3 && at != d.end()) {
            at->second.mode++;
            at->second.open = Any(4) == 0;
        }
    }

    // Another client's: after a recall, or when the lease has ended.
    void ChangeElsewhere()
    {
        const uint64_t dir = AnyDir(), to = AnyDir();
        const bool late = Any(8) == 0;
        if (late) {
            now_ += 1000;
        } else {
            gfsi_names_recall(names_, dir, now_);
            gfsi_names_recall(names_, to, now_);
        }
        Apply(dir, AnyName(), to, AnyName(), static_cast<int>(Any(4)));
        if (late) { // the masters' next answer tells that the session is gone
            gfsi_names_recall(names_, 0, now_);
        }
    }

    void BeginChange()
    {
        struct Own {
            gfsi_names_change change = {};
            uint64_t dir, to;
            std::string name, to_name;
            int what;
            uint64_t index = 0;
            std::optional<File> file;
        };
        auto own = std::make_shared<Own>();
        own->dir = AnyDir();
        own->to = AnyDir();
        own->name = AnyName();
        own->to_name = AnyName();
        own->what = static_cast<int>(Any(4));
        const auto at = dirs_[own->dir].find(own->name);
        const uint64_t id = at != dirs_[own->dir].end() ? at->second.id : 0;
        if (own->what == 3 && id == 0) {
            return;
        }
        if (own->what == 3) {
            gfsi_names_touch_node(names_, &own->change, id);
        } else {
            gfsi_names_touch(names_, &own->change, own->dir, own->name.c_str());
        }
        if (own->what == 2) {
            gfsi_names_touch(names_, &own->change, own->to, own->to_name.c_str());
        }
        kernel_.erase(id); // it takes part in what happens here
        steps_.push_back([this, own, id] {
            if (own->what == 3) { // by its number, wherever it is now
                for (auto &[dir, files] : dirs_) {
                    for (auto &[name, file] : files) {
                        if (file.id == id) {
                            own->dir = dir;
                            own->name = name;
                        }
                    }
                }
                const auto now = dirs_[own->dir].find(own->name);
                if (now == dirs_[own->dir].end() || now->second.id != id) {
                    steps_.push_back([this, own] { gfsi_names_changed(names_, &own->change, 0); });
                    return;
                }
            }
            Apply(own->dir, own->name, own->to, own->to_name, own->what);
            own->index = index_;
            const auto found = dirs_[own->dir].find(own->name);
            if (found != dirs_[own->dir].end()) {
                own->file = found->second;
            }
            steps_.push_back([this, own] {
                gfsi_names_changed(names_, &own->change, own->index);
                if (own->file) {
                    const Info info(own->dir, own->name, *own->file);
                    gfsi_names_result(names_, &own->change, own->dir, own->name.c_str(), &info.info,
                                      own->index);
                } else {
                    gfsi_names_result(names_, &own->change, own->dir, own->name.c_str(), nullptr,
                                      own->index);
                }
            });
        });
    }

    void BeginLookup()
    {
        const uint64_t dir = AnyDir();
        const std::string name = AnyName();
        const auto at = dirs_[dir].find(name);
        const std::optional<File> file =
            at != dirs_[dir].end() ? std::optional<File>(at->second) : std::nullopt;
        steps_.push_back([this, dir, name, file, index = index_] {
            if (file) {
                const Info info(dir, name, *file);
                gfsi_names_learn(names_, dir, name.c_str(), &info.info, index);
            } else {
                gfsi_names_learn(names_, dir, name.c_str(), nullptr, index);
            }
        });
    }

    void BeginList(uint64_t dir = 0, const std::string &after = "")
    {
        dir = dir != 0 ? dir : AnyDir();
        steps_.push_back([this, dir, after, files = dirs_[dir], index = index_] {
            std::vector<std::unique_ptr<Info>> infos;
            std::vector<Goosefs__V1__FileInfo *> entries;
            Goosefs__V1__ListStatusResponse page = GOOSEFS__V1__LIST_STATUS_RESPONSE__INIT;
            for (auto at = files.upper_bound(after); at != files.end(); ++at) {
                if (entries.size() == 3) {
                    page.more = true;
                    break;
                }
                infos.push_back(std::make_unique<Info>(dir, at->first, at->second));
                entries.push_back(&infos.back()->info);
            }
            page.entries = entries.data();
            page.n_entries = entries.size();
            page.index = index;
            gfsi_names_learn_page(names_, dir, after.c_str(), &page);
            if (page.more) {
                BeginList(dir, entries.back()->name);
            }
        });
    }

    void Deliver()
    {
        if (!steps_.empty()) {
            const auto at = steps_.begin() + static_cast<long>(Any(steps_.size()));
            const auto step = *at;
            steps_.erase(at);
            step();
        }
    }

    void CheckName(uint64_t dir, const std::string &name)
    {
        const auto at = dirs_[dir].find(name);
        uint64_t index = 0;
        gfs_buf_clear(&buf_);
        const int rc = gfsi_names_lookup(names_, now_, dir, name.c_str(), &buf_, &index);
        if (rc == GFS_ENOENT) {
            absences++;
            EXPECT_EQ(at, dirs_[dir].end()) << name << " is there";
        } else if (rc == 1) {
            answers++;
            const File file = Unpack(reinterpret_cast<const uint8_t *>(buf_.data), buf_.len);
            ASSERT_NE(at, dirs_[dir].end()) << name << " is gone";
            EXPECT_EQ(file, at->second);
            EXPECT_FALSE(file.open) << "its writer goes on";
            Tell(file, index);
        }
    }

    void Tell(const File &file, uint64_t index)
    {
        int64_t name_ns, attr_ns;
        gfsi_names_tell(names_, now_, file.id, index, &name_ns, &attr_ns);
        if (attr_ns > 0 && Any(4) == 0) {
            if (file.id % 2 == 0) { // beyond the lease
                attr_ns = gfsi_names_watch(names_, now_, file.id, index, 5 * attr_ns);
            }
            tells++;
            kernel_[file.id] = {file, now_ + attr_ns};
        }
    }

    void CheckList(uint64_t dir)
    {
        uint64_t index;
        bool more;
        gfs_buf_clear(&buf_);
        if (gfsi_names_list(names_, now_, dir, "a", 100, &buf_, &index, &more) != 1) {
            return;
        }
        lists++;
        auto at = dirs_[dir].upper_bound("a");
        for (size_t i = 0; i < buf_.len; ++at) {
            gfsi_names_record record;
            memcpy(&record, buf_.data + i, sizeof(record));
            i += sizeof(record);
            const File file =
                Unpack(reinterpret_cast<const uint8_t *>(buf_.data + i), record.length);
            i += record.length;
            ASSERT_NE(at, dirs_[dir].end());
            EXPECT_EQ(file.id, at->second.id);
            if (!record.partial) {
                EXPECT_EQ(file, at->second);
            }
        }
        EXPECT_EQ(at, dirs_[dir].end());
        EXPECT_FALSE(more);
    }

    void Check()
    {
        for (uint64_t dir = 1; dir <= 3; dir++) {
            for (char c = 'a'; c < 'a' + 8; c++) {
                CheckName(dir, std::string(1, c));
            }
            CheckList(dir);
            for (const auto &[name, file] : dirs_[dir]) {
                const auto told = kernel_.find(file.id);
                if (told != kernel_.end() && told->second.until > now_) {
                    EXPECT_EQ(told->second.file, file) << "the kernel was not told of a change";
                }
            }
        }
    }

    struct Told {
        File file;
        int64_t until;
    };
    std::mt19937 random_;
    gfsi_names *names_ = nullptr;
    gfs_buf buf_;
    int64_t now_ = 1;
    uint64_t index_ = 1, next_id_ = 100;
    std::map<uint64_t, Dir> dirs_;
    std::map<uint64_t, Told> kernel_;
    std::vector<std::function<void()>> steps_;
};

// A directory of many files, whose masters answer at once. No change is made.
class Quiet
{
  public:
    Quiet(size_t files, size_t bytes_max) : files_(files)
    {
        gfsi_names_opts opts = {};
        opts.bytes_max = bytes_max;
        opts.by_inode = true;
        EXPECT_EQ(gfsi_names_new(&opts, &names), 0);
        gfsi_names_extend(names, INT64_MAX);
        gfsi_names_grant(names, 1, 1, INT64_MAX);
    }
    ~Quiet()
    {
        gfsi_names_free(names);
    }
    Quiet(const Quiet &) = delete;
    Quiet &operator=(const Quiet &) = delete;

    static std::string NameOf(size_t i)
    {
        return "file-" + std::to_string(10000 + i);
    }
    static uint64_t NodeOf(size_t i)
    {
        return i + 2;
    }
    // A page of the listing; `after`: a name, or "".
    void List(const std::string &after, bool tickets)
    {
        const size_t from = after.empty() ? 0 : std::stoul(after.substr(5)) - 10000 + 1;
        std::vector<std::unique_ptr<Info>> infos;
        std::vector<Goosefs__V1__FileInfo *> entries;
        for (size_t i = from; i < files_ && i < from + kPage; i++) {
            infos.push_back(std::make_unique<Info>(1, NameOf(i), File{NodeOf(i), 0644, false}));
            infos.back()->info.ticket = {tickets ? sizeof(ticket_) : 0, ticket_};
            entries.push_back(&infos.back()->info);
        }
        Goosefs__V1__ListStatusResponse page = GOOSEFS__V1__LIST_STATUS_RESPONSE__INIT;
        page.index = 2;
        page.n_entries = entries.size();
        page.entries = entries.data();
        page.more = from + kPage < files_;
        gfsi_names_learn_page(names, 1, after.c_str(), &page);
        gfsi_names_trim(names, 0);
    }
    void ListAll()
    {
        for (size_t i = 0; i < files_; i += kPage) {
            List(i == 0 ? "" : NameOf(i - 1), false);
        }
    }
    bool HasTicket(size_t i)
    {
        gfs_buf buf;
        uint64_t index = 0;
        gfs_buf_init(&buf, 1 << 20);
        const int rc = gfsi_names_find(names, 0, NodeOf(i), &buf, &index);
        Goosefs__V1__FileInfo *info =
            rc == 1 ? goosefs__v1__file_info__unpack(nullptr, buf.len,
                                                     reinterpret_cast<const uint8_t *>(buf.data))
                    : nullptr;
        const bool has = info != nullptr && info->ticket.len > 0;
        goosefs__v1__file_info__free_unpacked(info, nullptr);
        gfs_buf_fini(&buf);
        return has;
    }
    gfsi_names *names = nullptr;

  private:
    static constexpr size_t kPage = 100;
    const size_t files_;
    uint8_t ticket_[4] = {1, 2, 3, 4};
};

int LookUp(const Quiet &table, uint64_t dir, const char *name)
{
    gfs_buf buf;
    uint64_t index = 0;

    gfs_buf_init(&buf, 1 << 20);
    const int rc = gfsi_names_lookup(table.names, 0, dir, name, &buf, &index);
    gfs_buf_fini(&buf);
    return rc;
}

} // namespace

TEST(Names, ALateGrantAdmitsNoAnswerFromBeforeAnOwnChange)
{
    Quiet table(0, 1 << 20);
    Info removed(7, "f", File{70, 0644, false});
    Info dir(1, "d", File{7, 0755, false});
    gfsi_names_change change = {};

    gfsi_names_touch(table.names, &change, 7, "f");
    const uint64_t asked = gfsi_names_stamp(table.names);
    gfsi_names_changed(table.names, &change, 11);
    EXPECT_NE(gfsi_names_stamp(table.names), asked) << "or a late delegation finds no names";
    for (const bool delegated : {false, true, false}) {
        if (delegated) {
            gfsi_names_trust(table.names, 0, &dir.info, 10, INT64_MAX, false);
        } else {
            gfsi_names_grant(table.names, 7, 10, INT64_MAX);
        }
        gfsi_names_learn(table.names, 7, "f", &removed.info, 10);
        EXPECT_EQ(LookUp(table, 7, "f"), 0);
        gfsi_names_learn(table.names, 7, "f", nullptr, 11);
        EXPECT_EQ(LookUp(table, 7, "f"), GFS_ENOENT);
        gfsi_names_recall(table.names, 0, 0); // as after RENAME_EXCHANGE
    }

    gfsi_names_reset(table.names, 0); // the masters start from a backup
    gfsi_names_grant(table.names, 7, 3, INT64_MAX);
    gfsi_names_learn(table.names, 7, "f", &removed.info, 3);
    EXPECT_EQ(LookUp(table, 7, "f"), 1);
}

// Between the commit of a removal and the answer to its retry, another node may take the name.
TEST(Names, ARemovedNameIsKnownAsAbsentOnlyUnderAnUnbrokenLease)
{
    for (const bool recalled : {false, true}) {
        Quiet table(0, 1 << 20);
        gfsi_names_change change = {};

        gfsi_names_touch(table.names, &change, 1, "lock");
        if (recalled) {
            gfsi_names_recall(table.names, 1, 0);
        }
        gfsi_names_grant(table.names, 1, 20, INT64_MAX);
        gfsi_names_changed(table.names, &change, 20);
        gfsi_names_result(table.names, &change, 1, "lock", nullptr, 20);
        EXPECT_EQ(LookUp(table, 1, "lock"), recalled ? 0 : GFS_ENOENT);

        Goosefs__V1__ListStatusResponse page = GOOSEFS__V1__LIST_STATUS_RESPONSE__INIT;
        page.index = 20;
        gfsi_names_learn_page(table.names, 1, "", &page);
        EXPECT_TRUE(gfsi_names_is_empty(table.names, 0, 1));
    }
}

// As `ls -l` does it: it reads the names, and then asks for each.
TEST(Names, WhoGoesThroughALargeDirectoryAsksTheMastersForPages)
{
    const size_t n = 5000, bytes_max = 50000; // some hundred names
    Quiet dir(n, bytes_max);
    dir.ListAll();

    size_t asked = 0;
    for (size_t i = 0; i < n; i++) {
        gfs_buf buf;
        uint64_t index = 0;
        gfs_buf_init(&buf, 1 << 20);
        const int rc = gfsi_names_lookup(dir.names, 0, 1, Quiet::NameOf(i).c_str(), &buf, &index);
        ASSERT_NE(rc, GFS_ENOENT) << i;
        const char *after = nullptr;
        if (rc == 0) {
            asked++;
            if (gfsi_names_wants_list(dir.names, 1, &after)) {
                dir.List(after, false);
            }
        }
        gfs_buf_fini(&buf);
    }
    EXPECT_LT(asked, n / 5);
    EXPECT_LE(gfsi_names_bytes(dir.names), bytes_max);
}

// As training does it: it lists a directory, and reads the files in any order.
TEST(Names, WhoReadsTheFilesOfADirectoryGetsTheirTicketsByThePage)
{
    const size_t n = 5000;
    for (const bool listed : {true, false}) { // before the lease, or under it
        Quiet dir(n, 100 << 20);
        if (listed) {
            dir.ListAll();
        }
        std::vector<size_t> order(n);
        std::iota(order.begin(), order.end(), 0);
        std::shuffle(order.begin(), order.end(), std::mt19937(7));

        size_t asked = 0;
        for (const size_t i : order) {
            if (dir.HasTicket(i)) {
                continue;
            }
            asked++;
            gfsi_names_asked_ticket(dir.names, 1, Quiet::NodeOf(i));
            const char *after = nullptr;
            if (gfsi_names_wants_list(dir.names, 1, &after)) {
                dir.List(after, true);
            }
        }
        EXPECT_LT(asked, n / 8) << listed;
        EXPECT_GE(asked, 4u) << listed;
    }
}
