// What the names cache answers is compared with a model of the masters, while answers, changes, predictions and recalls overtake
// each other.
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <random>
#include <vector>

#include <gtest/gtest.h>

#include <gfs/base/err.h>

#include "failing_allocations.h"
#include "names_info.h"

namespace
{

using names_test::File;
using names_test::Info;
using Dir = std::map<std::string, File>;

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
    explicit World(unsigned seed) : random_(seed), backlog_(2 + seed % 7 * 2)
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
        switch (Any(14)) {
        case 0: Grant(); break;
        case 1: gfsi_names_extend(names_, now_ + 300); break;
        case 2: ChangeElsewhere(); break;
        case 3:
        case 4: BeginChange(); break;
        case 5: BeginLookup(); break;
        case 6: BeginList(); break;
        case 7:
        case 8: Predict(); break;
        default: Deliver(); break;
        }
        while (steps_.size() > backlog_) { // or soon every name has a change on its way
            Deliver();
        }
        gfsi_names_trim(names_, now_);
        EXPECT_LE(gfsi_names_bytes(names_), 20000u);
        Check();
    }
    int answers = 0, absences = 0, lists = 0, tells = 0, predictions = 0;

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
                gfsi_names_answer_is_of(names_, own->change.touched[0].stamp);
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

    // As delegation_changes.c: whether the cache alone tells what a change of the name will do.
    bool Decides(uint64_t dir, const std::string &name)
    {
        uint64_t index = 0;

        gfs_buf_clear(&buf_);
        const int rc = gfsi_names_lookup(names_, now_, dir, name.c_str(), &buf_, &index);

        return (rc == 1 || rc == GFS_ENOENT) && gfsi_names_is_complete(names_, now_, dir) &&
               !gfsi_names_is_changing(names_, dir);
    }

    void PredictName(uint64_t dir, const std::string &name)
    {
        const auto at = dirs_[dir].find(name);

        if (at == dirs_[dir].end()) {
            gfsi_names_predict(names_, dir, name.c_str(), nullptr);
            return;
        }

        at->second.open = false; // the cache keeps an open file of its own client
        kernel_.erase(at->second.id);
        const Info info(dir, name, at->second);
        gfsi_names_predict(names_, dir, name.c_str(), &info.info);
    }

    // A change under a delegation. Later questions wait until the masters have it, so only answers on their way lack it.
    void Predict()
    {
        const uint64_t dir = AnyDir(), to = AnyDir();
        const std::string name = AnyName(), to_name = AnyName();
        const int what = static_cast<int>(Any(4));

        if (Any(2) == 0) {
            ListAtOnce(dir);
            ListAtOnce(to);
        }
        if (!Decides(dir, name) || (what == 2 && !Decides(to, to_name))) {
            return;
        }

        predictions++;
        Apply(dir, name, to, to_name, what);
        PredictName(dir, name);
        if (what == 2) {
            PredictName(to, to_name);
        }
    }

    void BeginLookup()
    {
        const uint64_t dir = AnyDir();
        const std::string name = AnyName();
        const auto at = dirs_[dir].find(name);
        const std::optional<File> file =
            at != dirs_[dir].end() ? std::optional<File>(at->second) : std::nullopt;
        steps_.push_back([this, dir, name, file, index = index_, stamp = gfsi_names_stamp(names_)] {
            gfsi_names_answer_is_of(names_, stamp);
            if (file) {
                const Info info(dir, name, *file);
                gfsi_names_learn(names_, dir, name.c_str(), &info.info, index);
            } else {
                gfsi_names_learn(names_, dir, name.c_str(), nullptr, index);
            }
        });
    }

    // Returns the name after which the listing goes on, or "".
    std::string LearnPage(uint64_t dir, const std::string &after, const Dir &files, uint64_t index)
    {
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
        return page.more ? entries.back()->name : "";
    }

    void BeginList(uint64_t dir = 0, const std::string &after = "")
    {
        const uint64_t stamp = gfsi_names_stamp(names_);

        dir = dir != 0 ? dir : AnyDir();
        steps_.push_back([this, dir, after, files = dirs_[dir], index = index_, stamp] {
            gfsi_names_answer_is_of(names_, stamp);

            const std::string last = LearnPage(dir, after, files, index);

            if (!last.empty()) {
                BeginList(dir, last);
            }
        });
    }

    // A client lists a directory before it changes it under a delegation.
    void ListAtOnce(uint64_t dir)
    {
        std::string after;

        gfsi_names_extend(names_, now_ + 300);
        gfsi_names_grant(names_, dir, index_, INT64_MAX);
        do {
            after = LearnPage(dir, after, dirs_[dir], index_);
        } while (!after.empty());
    }

    void Deliver()
    {
        if (!steps_.empty()) {
            const auto at = steps_.begin() + static_cast<long>(Any(steps_.size()));
            const auto step = *at;
            steps_.erase(at);
            step();
            gfsi_names_answer_is_of(names_, UINT64_MAX);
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
    const size_t backlog_;
    gfsi_names *names_ = nullptr;
    gfs_buf buf_;
    int64_t now_ = 1;
    uint64_t index_ = 1, next_id_ = 100;
    std::map<uint64_t, Dir> dirs_;
    std::map<uint64_t, Told> kernel_;
    std::vector<std::function<void()>> steps_;
};

// `failing`: as FailingAllocations takes it.
void CompareWithTheModel(unsigned failing)
{
    int answers = 0, absences = 0, lists = 0, tells = 0, predictions = 0;

    for (unsigned seed = 0; seed < 40 && !testing::Test::HasFailure(); seed++) {
        SCOPED_TRACE("seed " + std::to_string(seed));
        World world(seed);
        const FailingAllocations shortage(failing, seed);

        for (int i = 0; i < 2000 && !testing::Test::HasFailure(); i++) {
            world.Step();
        }
        answers += world.answers;
        absences += world.absences;
        lists += world.lists;
        tells += world.tells;
        predictions += world.predictions;
    }
    EXPECT_GT(answers, 1000);
    EXPECT_GT(absences, 1000);
    EXPECT_GT(lists, 100);
    EXPECT_GT(tells, 100);
    EXPECT_GT(predictions, 500);
}

} // namespace

TEST(Names, AnswersAreTrueWhateverOvertakesWhat)
{
    CompareWithTheModel(0);
}

TEST(Names, AnswersAreTrueWhenMemoryIsShort)
{
    CompareWithTheModel(10);
}
