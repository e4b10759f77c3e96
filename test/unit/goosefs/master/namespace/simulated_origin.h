// A bucket in memory that knows directories. It does the work that the namespace leaves for the origin, and
// fails the test when that is impossible.
#ifndef GFS_TEST_MASTER_SIMULATED_ORIGIN_H
#define GFS_TEST_MASTER_SIMULATED_ORIGIN_H

#include <algorithm>
#include <map>

#include "change_fixture.h"

namespace gfs_test
{

struct Object {
    bool directory = false;
    std::string content;
    uint64_t write = 0; // which one of ours has made it
    bool operator==(const Object &o) const
    {
        return directory == o.directory && content == o.content;
    }
};

// Paths without "/" in front; the root is not among them.
template <class T> using Tree = std::map<std::string, T>;

inline std::string Join(const std::string &dir, const std::string &name)
{
    return dir.empty() ? name : dir + "/" + name;
}

inline std::string Parent(const std::string &path)
{
    size_t slash = path.rfind('/');
    return slash == std::string::npos ? "" : path.substr(0, slash);
}

inline std::string Name(const std::string &path)
{
    return path.substr(path.rfind('/') + 1);
}

inline bool IsWithin(const std::string &path, const std::string &dir)
{
    return dir.empty() || path == dir || path.compare(0, dir.size() + 1, dir + "/") == 0;
}

template <class T> Tree<T> Cut(Tree<T> &tree, const std::string &top)
{
    Tree<T> out;
    for (auto i = tree.begin(); i != tree.end();) {
        if (IsWithin(i->first, top)) {
            out[i->first.substr(top.size())] = i->second;
            i = tree.erase(i);
        } else {
            ++i;
        }
    }
    return out;
}

template <class T> void Paste(Tree<T> &tree, const std::string &top, const Tree<T> &what)
{
    for (const auto &i : what) {
        tree[top + i.first] = i.second;
    }
}

class Origin
{
  public:
    void Do(const gfsi_master_work &w, const std::string &content, size_t limit = SIZE_MAX)
    {
        std::string from = w.from, to = w.to;
        if (w.kind != GFSI_WORK_DELETE) {
            EXPECT_TRUE(IsDirectory(Parent(to))) << Describe(w);
        }
        if (!w.directory && !w.aside) {
            Expect(w, w.kind == GFSI_WORK_DELETE ? from : to);
        }
        if (w.kind == GFSI_WORK_UPLOAD || w.kind == GFSI_WORK_MKDIR) {
            EXPECT_TRUE(tree.count(to) == 0 || tree[to].directory == w.directory) << Describe(w);
            tree[to] = {w.directory, content, gfsi_master_write_number(w.inode_id, w.writer)};
        } else if (w.kind == GFSI_WORK_COPY) {
            Copy(w, limit);
        } else if (w.tree) {
            for (size_t n = 0; n < limit; n++) {
                auto last = tree.end();
                for (auto i = tree.begin(); i != tree.end(); ++i) {
                    last = IsWithin(i->first, from) ? i : last;
                }
                if (last == tree.end()) {
                    break;
                }
                tree.erase(last);
            }
        } else if (tree.count(from) != 0) {
            EXPECT_EQ(tree[from].directory, w.directory) << Describe(w);
            EXPECT_TRUE(List(from).empty()) << Describe(w);
            tree.erase(from);
        }
    }
    bool IsDirectory(const std::string &path) const
    {
        auto i = tree.find(path);
        return path.empty() || (i != tree.end() && i->second.directory);
    }
    std::vector<Child> List(const std::string &dir) const
    {
        std::vector<Child> out;
        for (const auto &i : tree) {
            if (Parent(i.first) == dir) {
                out.push_back(i.second.directory ? Dir(Name(i.first))
                                                 : Exact(Name(i.first), i.second.content.size(),
                                                         "v" + i.second.content));
            }
        }
        return out;
    }

    // Where the origin has it, if that has renamed it, or a directory above it, and the end is not recorded yet. A rename
    // that has not happened may have another file at its target.
    std::string Where(const std::string &at, const std::string &content, gfsi_master_ns *ns) const
    {
        std::vector<std::string> paths = {at};
        std::vector<gfsi_master_work> all;
        if (renames && tree.count(at) == 0) {
            all = AllWork(ns);
        }
        for (size_t i = 0; i < paths.size() && i < 100; i++) {
            const std::string path = paths[i];
            if (tree.count(path) != 0 && tree.at(path).content == content) {
                return path;
            }
            for (const gfsi_master_work &w : all) {
                if (w.renaming && IsWithin(path, w.from)) {
                    paths.push_back(w.to + path.substr(strlen(w.from)));
                }
            }
        }
        return at;
    }

    Tree<Object> tree;
    bool renames = false; // instead of a copy

  private:
    // The masters know each object that they replace or delete, or it would count as somebody else's.
    void Expect(const gfsi_master_work &w, const std::string &path) const
    {
        auto i = tree.find(path);
        const uint64_t *end = w.expected.writes + w.expected.n_writes;
        if (!w.expected.known || i == tree.end() || w.renaming || w.copying) {
            return;
        }
        EXPECT_TRUE("v" + i->second.content == w.expected.version ||
                    std::find(w.expected.writes, end, i->second.write) != end)
            << Describe(w) << " expected=" << w.expected.version << " is " << i->second.content;
    }
    void Copy(const gfsi_master_work &w, size_t limit)
    {
        std::string from = w.from, to = w.to;
        EXPECT_FALSE(IsWithin(from, to) || IsWithin(to, from)) << Describe(w);
        if (renames && tree.count(from) == 0) { // a former leader has done it
            EXPECT_TRUE(w.renaming && tree.count(to) == 1) << Describe(w);
            return;
        }
        EXPECT_EQ(tree.count(from), 1u) << Describe(w);
        Cut(tree, to);
        if (renames) {
            Paste(tree, to, Cut(tree, from));
            return;
        }
        for (const auto &i : Tree<Object>(tree)) {
            if (IsWithin(i.first, from) && limit-- > 0) {
                tree[to + i.first.substr(from.size())] = i.second;
            }
        }
    }
};

} // namespace gfs_test

#endif
