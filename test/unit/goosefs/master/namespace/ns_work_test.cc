// Random changes, while the origin follows late, in another order, more than once or not at all. Readers
// always see what a simple model has, and in the end the origin has the same.
#include "posix_model.h"
#include "simulated_origin.h"
#include "twins.h"

#include <cstdlib>
#include <random>

using namespace gfs_test;

namespace
{

struct Running {
    gfsi_master_work work;
    std::string content;
    bool done = false;
};

struct Listing {
    uint64_t dir, id, since;
    std::string path;
    std::vector<Child> first;
    bool half = false;
};

class World
{
  public:
    explicit World(uint64_t seed) : random_(seed), twins_(seed)
    {
        origin_.renames = seed % 2 == 0;
        Apply(KeyEntry('k'));
        EXPECT_EQ(Apply(WritableMount("/m", "s3://bucket/")), 1);
        root_ = a_.Id("/m");
        for (const char *dir : {"a", "b", "c", "a/b", "a/b/c", "b/a", "b/a/a", "c/d"}) {
            Exists(dir, true);
            Exists(Join(dir, "x"), false);
        }
        List("", root_);
        Check("at the start");
    }

    void Step()
    {
        switch (Pick(22)) {
        case 20:
        case 21: LinkOne(); break;
        case 0:
        case 1:
        case 2: CreateOne(); break;
        case 3: RemoveOne(); break;
        case 4:
        case 5:
        case 6: RenameOne(); break;
        case 7:
        case 8: WriteOne(); break;
        case 9: BeginListing(); break;
        case 10:
        case 11: GoOnListing(); break;
        case 12: Repeat(); break;
        case 13: SomebodyElse(); break;
        case 14:
        case 15:
        case 16: Begin(Pick(1000)); break;
        default: GoOn(); break;
        }
        Check("during changes");
    }

    void Finish()
    {
        for (auto &i : model_) {
            if (i.second.open) {
                Apply(Write(i.second.id, i.second.content.size(), false, true,
                            writers_[i.second.id]));
                model_.Write(i.second.id, i.second.content, false);
            }
        }
        while (!running_.empty()) {
            GoOn();
        }
        for (int round = 0; round < 1000 && !AllWork(a_.ns).empty(); round++) {
            EXPECT_TRUE(Begin(0)) << "everything waits: " << testing::PrintToString(Plan(a_.ns));
            while (!running_.empty()) {
                GoOn();
            }
            Check("at the end");
            if (testing::Test::HasFailure()) {
                return;
            }
        }
        listings_.clear();
        List("", root_);
        for (auto i = model_.begin(); i != model_.end(); ++i) { // those above come first
            if (i->second.kind == DIRECTORY_KIND) {
                List(i->first, i->second.id);
            }
        }
        Check("after the last listing");
        Tree<Object> expected;
        Walk([&](const std::string &path, const gfsi_master_inode &inode, const std::string &) {
            const Node &node = model_[path];
            if ((inode.flags & (GFSI_LINK | GFSI_SPECIAL)) == 0) {
                expected[path] = {node.kind == DIRECTORY_KIND, node.content};
            }
        });
        EXPECT_EQ(origin_.tree.size(), expected.size());
        EXPECT_TRUE(origin_.tree == expected) << Dump();
        EXPECT_EQ(a_.Digest(), twins_.second.Digest());
    }

    std::string log;

  private:
    uint64_t Pick(uint64_t n)
    {
        return random_() % n;
    }
    std::string Fresh()
    {
        return "c" + std::to_string(++contents_) + std::string(Pick(5), 'x');
    }
    uint64_t Applied()
    {
        return gfsi_master_ns_applied(a_.ns);
    }
    int64_t Apply(const std::string &bytes, uint64_t since = 0)
    {
        return twins_.Apply(bytes, since);
    }
    void Repeat()
    {
        uint64_t before = AllWork(a_.ns).size();
        twins_.Repeat();
        EXPECT_EQ(AllWork(a_.ns).size(), before);
    }

    // ---- what clients do, and what they should get

    template <class F> std::string AnyOf(F fits)
    {
        std::vector<std::string> paths;
        for (const auto &i : model_) {
            if (i.second.id != 0 && fits(i.second)) {
                paths.push_back(i.first);
            }
        }
        return paths.empty() ? "" : paths[Pick(paths.size())];
    }
    std::string Any()
    {
        return AnyOf([](const Node &) { return true; });
    }
    // Before a name is added to a directory, that is listed.
    std::string AnyDirectory(bool loaded = true)
    {
        std::string path = AnyOf([loaded](const Node &node) {
            return node.kind == DIRECTORY_KIND && (node.loaded || !loaded);
        });
        return Pick(4) == 0 || std::count(path.begin(), path.end(), '/') > 3 ? "" : path;
    }
    std::string NewName()
    {
        return std::string(1, static_cast<char>('a' + Pick(4)));
    }
    uint64_t IdOf(const std::string &path)
    {
        return path.empty() ? root_ : model_[path].id;
    }
    void CreateOne()
    {
        std::string dir = AnyDirectory(), name = NewName(), path = Join(dir, name);
        Kind kind = static_cast<Kind>(Pick(4));
        bool exclusive = Pick(2) == 0, exists = model_.count(path) != 0;
        uint64_t writer = Pick(3) == 0 ? 0 : ++last_writer_;
        std::string link = Fresh();
        log += "create " + path + " kind=" + std::to_string(kind) + "\n";
        int64_t got = Apply(Create(IdOf(dir), name, kind, exclusive, writer, link));
        if (!exists) {
            ASSERT_GT(got, 0);
            model_[path] = {static_cast<uint64_t>(got), kind, kind == LINK_KIND ? link : "",
                            kind == FILE_KIND && writer != 0, kind == DIRECTORY_KIND};
            bytes_[got] = model_[path].content;
            writers_[got] = writer;
        } else if (exclusive || kind != FILE_KIND) {
            EXPECT_EQ(got, GFS_EEXIST);
        } else {
            bool directory = model_[path].kind == DIRECTORY_KIND;
            EXPECT_EQ(got, directory ? int64_t{GFS_EISDIR} : static_cast<int64_t>(model_[path].id));
        }
    }

    void LinkOne()
    {
        std::string from = Any(), dir = AnyDirectory(), name = NewName(), to = Join(dir, name);
        if (from.empty()) {
            return;
        }
        Node node = model_[from];
        log += "link " + from + " " + to + "\n";
        int64_t got = Apply(HardLink(node.id, IdOf(dir), name));
        if (node.kind == DIRECTORY_KIND || model_.count(to) != 0) {
            EXPECT_EQ(got, node.kind == DIRECTORY_KIND ? GFS_EPERM : GFS_EEXIST);
        } else {
            EXPECT_EQ(got, static_cast<int64_t>(node.id));
            model_[to] = node;
        }
    }

    void RemoveOne()
    {
        std::string path = Any();
        bool directory = Pick(2) == 0;
        if (path.empty()) {
            return;
        }
        uint64_t id = model_[path].id;
        log += "remove " + path + "\n";
        int64_t got = Apply(Remove(IdOf(Parent(path)), Name(path), directory));
        if (got == GFS_EABORTED && IsRenaming(a_.ns, id)) {
            return;
        }
        int expected = model_.Remove(path, directory);
        EXPECT_EQ(got, expected != 0 ? int64_t{expected} : static_cast<int64_t>(id));
    }

    void RenameOne()
    {
        std::string from = Any(), dir = AnyDirectory();
        std::string to = Pick(3) == 0 ? Any() : Join(dir, NewName());
        RenameFlag flag = static_cast<RenameFlag>(Pick(3));
        if (from.empty()) {
            return;
        }
        uint64_t id = model_.at(from).id;
        log += "rename " + from + " " + to + " flag=" + std::to_string(flag) + "\n";
        int64_t got =
            Apply(Rename(IdOf(Parent(from)), Name(from), IdOf(Parent(to)), Name(to), flag));
        if (got == GFS_EABORTED && (IsRenaming(a_.ns, id) ||
                                    (model_.count(to) != 0 && IsRenaming(a_.ns, model_[to].id)))) {
            return;
        }
        int expected = model_.Rename(from, to, flag);
        EXPECT_EQ(got, expected != 0 ? int64_t{expected} : static_cast<int64_t>(id));
    }

    void WriteOne()
    {
        std::string path = Any();
        if (path.empty() || model_[path].kind != FILE_KIND) {
            return;
        }
        const Node &node = model_[path];
        std::string content = Fresh();
        bool closes = Pick(3) != 0;
        log += "write " + path + " closes=" + std::to_string(closes) + "\n";
        writers_[node.id] = node.open ? writers_[node.id] : ++last_writer_;
        int64_t got = Apply(Write(node.id, content.size(), !node.open, closes, writers_[node.id]));
        if (got == GFS_EABORTED && IsRenaming(a_.ns, node.id)) {
            return;
        }
        ASSERT_GT(got, 0);
        model_.Write(node.id, content, !closes);
        bytes_[node.id] = content;
    }

    // ---- listings, which begin and end at any time

    void Exists(const std::string &path, bool directory)
    {
        origin_.tree[path] = {directory, directory ? "" : Fresh()};
        model_[path] = {0, directory ? DIRECTORY_KIND : FILE_KIND, origin_.tree[path].content};
    }
    void List(const std::string &path, uint64_t id)
    {
        EXPECT_GE(Apply(SyncEntry(id, origin_.List(path), true, true, ++listing_), Applied()), 0);
        Adopt();
    }

    void BeginListing()
    {
        Listing l{IdOf(AnyDirectory(false)), ++listing_, Applied(), "", {}, false};
        gfsi_master_view *view = nullptr;
        gfsi_master_inode inode{};
        char path[GFSI_PATH_MAX];
        for (const Listing &other : listings_) {
            if (other.dir == l.dir) {
                return; // as the leader does: a directory is listed once at a time
            }
        }
        ASSERT_EQ(gfsi_master_view_open(a_.ns, &view, nullptr), 0);
        ASSERT_EQ(gfsi_master_view_inode(view, l.dir, &inode), 0);
        ASSERT_EQ(gfsi_master_view_ufs_path(view, &inode, path, sizeof(path)), 0);
        std::string name(inode.name.s, inode.name.len);
        gfsi_master_view_close(view);
        l.path = path;
        if (!origin_.IsDirectory(path)) {
            EXPECT_LE(Apply(ChildEntry(inode.parent_id, Dir(name), true), l.since), 0);
            return;
        }
        l.first = origin_.List(path);
        l.first.resize(Pick(l.first.size() + 1));
        log += "list " + l.path + "\n";
        listings_.push_back(l);
    }

    void GoOnListing()
    {
        if (listings_.empty()) {
            return;
        }
        size_t i = Pick(listings_.size());
        Listing &l = listings_[i];
        if (!l.half) {
            Apply(SyncEntry(l.dir, l.first, true, false, l.id), l.since);
            l.half = true;
        } else if (origin_.renames && !origin_.IsDirectory(l.path)) {
            listings_.erase(listings_.begin() + static_cast<long>(i));
        } else {
            // What a bucket answers when the directory is not there any more: no names.
            std::vector<Child> rest;
            for (const Child &child : origin_.List(l.path)) {
                if (l.first.empty() || child.name > l.first.back().name) {
                    rest.push_back(child);
                }
            }
            log += "listed " + l.path + "\n";
            Apply(SyncEntry(l.dir, rest, false, true, l.id), l.since);
            listings_.erase(listings_.begin() + static_cast<long>(i));
        }
        Adopt();
    }

    // Files that others have put into the bucket are there after a listing.
    void SomebodyElse()
    {
        std::string name = "x" + std::to_string(++others_);
        log += "somebody else " + name + "\n";
        Exists(name, false);
    }
    void Adopt()
    {
        Walk([this](const std::string &path, const gfsi_master_inode &inode, const std::string &) {
            auto i = model_.find(path);
            if (i != model_.end()) {
                i->second.id = i->second.id != 0 ? i->second.id : inode.id;
                i->second.loaded = (inode.flags & GFSI_LOADED) != 0;
            }
        });
    }

    // ---- the work at the origin

    bool Overlaps(const gfsi_master_work &w)
    {
        for (const Running &r : running_) {
            if (r.work.inode_id == w.inode_id) {
                return true;
            }
            for (const char *a : {w.from, w.to}) {
                for (const char *b : {r.work.from, r.work.to}) {
                    if (*a != '\0' && *b != '\0' && (IsWithin(a, b) || IsWithin(b, a))) {
                        return true;
                    }
                }
            }
        }
        return false;
    }

    bool Begin(uint64_t first)
    {
        std::vector<gfsi_master_work> all = AllWork(a_.ns);
        for (size_t i = 0; i < all.size(); i++) {
            gfsi_master_work &w = all[(i + first) % all.size()];
            if (w.kind == GFSI_WORK_WAITS || Overlaps(w)) {
                continue;
            }
            gfsi_master_view *view = nullptr;
            gfsi_master_work now{};
            EXPECT_EQ(Apply(Steps(false, {w.inode_id, w.mark, "", w.aside, false, origin_.renames,
                                          !origin_.renames && w.kind == GFSI_WORK_COPY, 0,
                                          w.aside && w.copying})),
                      1)
                << Describe(w);
            EXPECT_EQ(gfsi_master_view_open(a_.ns, &view, nullptr), 0);
            EXPECT_EQ(gfsi_master_view_work(view, w.inode_id, &now), 0);
            gfsi_master_view_close(view);
            EXPECT_EQ(Describe(w), Describe(now));
            log += "begin " + Describe(now) + "\n";
            now.copying = w.copying; // whether a former attempt may have copied
            running_.push_back({now, bytes_[now.inode_id], false});
            return true;
        }
        return false;
    }

    bool IsFirstCopy(const gfsi_master_work &w) const
    {
        return w.kind == GFSI_WORK_COPY && !w.directory && !w.aside && !origin_.renames &&
               !w.copying && w.expected.known;
    }

    void GoOn()
    {
        if (running_.empty()) {
            return;
        }
        size_t i = Pick(running_.size());
        Running r = running_[i];
        if (Pick(8) == 0) { // its leader has died, perhaps in the middle of it
            log += "give up " + Describe(r.work) + "\n";
            if (!r.done && Pick(2) == 0) {
                origin_.Do(r.work, r.content, Pick(4));
            } else if (!r.done && IsFirstCopy(r.work)) {
                Apply(Untouched(r.work.inode_id, r.work.to_dir, Name(r.work.to)));
            }
        } else if (!r.done) {
            log += "do " + Describe(r.work) + "\n";
            origin_.Do(r.work, r.content);
            running_[i].done = true;
            return;
        } else {
            bool file = !r.work.directory && r.work.kind != GFSI_WORK_DELETE && !r.work.aside;
            auto copied = origin_.tree.find(r.work.to);
            log += "done " + Describe(r.work) + "\n";
            std::string entry =
                Steps(true, {r.work.inode_id, r.work.mark, file ? "v" + copied->second.content : "",
                             r.work.aside, false, false, false,
                             r.work.kind == GFSI_WORK_UPLOAD
                                 ? gfsi_master_write_number(r.work.inode_id, r.work.writer)
                                 : 0,
                             false, r.work.to_dir, file ? Name(r.work.to) : ""});
            Apply(entry);
            EXPECT_EQ(Apply(entry), 0);
        }
        running_.erase(running_.begin() + static_cast<long>(i));
    }

    // ---- what readers see

    template <class F> void Walk(F each)
    {
        gfsi_master_view *view = nullptr;
        gfsi_master_walk *walk = nullptr;
        gfsi_master_inode inode{};
        const char *path = nullptr;
        int rc;
        ASSERT_EQ(gfsi_master_view_open(a_.ns, &view, nullptr), 0);
        ASSERT_EQ(gfsi_master_walk_open(view, root_, &walk), 0);
        while ((rc = gfsi_master_walk_next(walk, &inode, &path)) == 1) {
            char at[GFSI_PATH_MAX];
            ASSERT_EQ(gfsi_master_view_ufs_path(view, &inode, at, sizeof(at)), 0) << path;
            each(path, inode, at);
        }
        EXPECT_EQ(rc, 0);
        gfsi_master_walk_close(walk);
        gfsi_master_view_close(view);
    }

    void Check(const char *when)
    {
        SCOPED_TRACE(when);
        std::map<uint64_t, uint64_t> children, directories;
        size_t seen = 0;
        Walk([&](const std::string &path, const gfsi_master_inode &inode, const std::string &at) {
            auto i = model_.find(path);
            seen++;
            children[inode.parent_id]++;
            ASSERT_TRUE(i != model_.end()) << path << " is not in the model\n" << Dump();
            const Node &node = i->second;
            bool directory = (inode.flags & GFSI_DIRECTORY) != 0;
            EXPECT_EQ(inode.id, node.id) << path;
            EXPECT_EQ(directory, node.kind == DIRECTORY_KIND) << path;
            EXPECT_EQ((inode.flags & GFSI_SYMLINK) != 0, node.kind == LINK_KIND) << path;
            EXPECT_EQ(inode.length, node.content.size()) << path;
            EXPECT_EQ((inode.flags & GFSI_SPECIAL) != 0, node.kind == SPECIAL_KIND) << path;
            directories[inode.parent_id] += directory ? 1 : 0;
            if (!directory) {
                EXPECT_EQ(inode.links + 1, model_.Names(inode.id)) << path;
            }
            if ((inode.flags & (GFSI_WRITTEN | GFSI_SPECIAL)) == 0) {
                auto object = origin_.tree.find(origin_.Where(at, node.content, a_.ns));
                ASSERT_TRUE(object != origin_.tree.end()) << path << " is not at " << at << Dump();
                EXPECT_EQ(object->second.directory, directory) << path;
                EXPECT_EQ(object->second.content, node.content) << path << " is at " << at;
            }
            if (!directory && !node.open) { // kernels and workers may keep it under these
                EXPECT_EQ(versions_.emplace(inode.node, node.content).first->second, node.content);
                EXPECT_EQ(versions_.emplace(inode.version_id, node.content).first->second,
                          node.content);
            }
        });
        EXPECT_EQ(seen, model_.Known()) << Dump();
        Walk([&](const std::string &path, const gfsi_master_inode &inode, const std::string &) {
            EXPECT_EQ(inode.child_count, children[inode.id]) << path;
            if ((inode.flags & GFSI_DIRECTORY) != 0) {
                EXPECT_EQ(inode.links, directories[inode.id]) << path;
            }
        });
    }

    std::string Dump()
    {
        std::string out = "\nmodel:";
        for (const auto &i : model_) {
            out += " " + i.first + "=" + i.second.content;
        }
        out += "\norigin:";
        for (const auto &i : origin_.tree) {
            out += " " + i.first + "=" + i.second.content;
        }
        return out + "\nleft: " + testing::PrintToString(Plan(a_.ns));
    }

    std::mt19937_64 random_;
    Twins twins_;
    Namespace &a_ = twins_.first;
    Origin origin_;
    Model model_;
    std::map<uint64_t, std::string> bytes_;    // on the workers, by inode
    std::map<uint64_t, std::string> versions_; // by node, and by version id
    std::map<uint64_t, uint64_t> writers_;     // the last one, by inode
    uint64_t last_writer_ = UINT64_C(1) << 32;
    std::vector<Running> running_;
    std::vector<Listing> listings_;
    uint64_t root_ = 0, listing_ = 0, contents_ = 0, others_ = 0;
};

void Play(uint64_t seed)
{
    World world(seed);
    for (int i = 0; i < 300 && !testing::Test::HasFailure(); i++) {
        world.Step();
    }
    if (!testing::Test::HasFailure()) {
        world.Finish();
    }
    ASSERT_FALSE(testing::Test::HasFailure()) << "seed " << seed << "\n" << world.log;
}

// One seed in a thousand reaches such a state. After a change of World, search for new ones with the rule taken out.
TEST(Work, a_move_aside_keeps_track_of_an_unrecorded_copy)
{
    Play(55);
    Play(963);
}

TEST(Work, an_unrecorded_rename_waits_for_that_of_a_directory_above)
{
    Play(726);
    Play(1292);
}

TEST(Work, the_leftover_of_a_move_aside_is_deleted_before_the_next_one)
{
    Play(201386);
}

TEST(Work, a_late_upload_gives_its_version_to_the_name_that_it_was_for)
{
    Play(102169);
}

TEST(Work, the_origin_follows_whatever_happens)
{
    const char *text = getenv("GFS_WORK_SEEDS"); // "FIRST COUNT"
    char *end = nullptr;
    uint64_t first = text == nullptr ? 1 : strtoull(text, &end, 10);
    uint64_t n = text == nullptr ? 8 : strtoull(end, nullptr, 10);
    for (uint64_t seed = first; seed < first + n; seed++) {
        ASSERT_NO_FATAL_FAILURE(Play(seed));
    }
}

} // namespace
