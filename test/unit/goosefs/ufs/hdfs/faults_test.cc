// Writes to a model of a name node and of HttpFS. Each request of each change gets each kind of bad
// answer, with and without its effect, and the server goes away at each request. No bytes may be lost, no
// success may be reported that is not true, and a repeat has to finish the change.
#include <mutex>
#include <set>
#include <sstream>
#include <tuple>

#include <gfs/base/clock.h>

#include "../fake_server.h"
#include "../mounted.h"

namespace
{

std::string Json(const std::string &body, const char *status = "200 OK")
{
    return FakeServer::Answer(status, "", body);
}

std::string Exception(const std::string &name, const std::string &text = "m")
{
    return Json(R"({"RemoteException":{"exception":")" + name + R"(","message":")" + text + "\"}}",
                name == "FileNotFoundException" ? "404 Not Found" : "403 Forbidden");
}

std::string Boolean(bool value)
{
    return Json(value ? R"({"boolean":true})" : R"({"boolean":false})");
}

std::string Parameter(const FakeRequest &request, const std::string &name)
{
    size_t at = request.path.find(name + "=");
    std::string value;

    for (at = at == std::string::npos ? request.path.size() : at + name.size() + 1;
         at < request.path.size() && request.path[at] != '&'; at++) {
        if (request.path[at] == '%') {
            value += static_cast<char>(std::stoi(request.path.substr(at + 1, 2), nullptr, 16));
            at += 2;
        } else {
            value += request.path[at];
        }
    }
    return value;
}

struct Node {
    bool directory = false;
    std::string bytes;
    std::string permission = "644";
    std::string made_by;
    int id = 0;
};

std::string Escaped(const std::string &text)
{
    static const std::map<char, std::string> kEntities = {
        {'<', "&lt;"}, {'>', "&gt;"}, {'&', "&amp;"}, {'"', "&quot;"}, {'\'', "&apos;"}};
    std::string out;

    for (const char c : text) {
        out += kEntities.contains(c) ? kEntities.at(c) : std::string(1, c);
    }
    return out;
}

// HttpFS ignores the options of a rename, escapes its target, moves into a directory, and tells no file ids.
struct Model {
    bool httpfs = false;
    std::map<std::string, Node> nodes; // "" is the root, "/a" is in it
    int next_id = 1;

    void Make(const std::string &path, Node node)
    {
        for (size_t at = path.find('/'); at != std::string::npos; at = path.find('/', at + 1)) {
            nodes[path.substr(0, at)].directory = true;
        }
        node.id = next_id++;
        nodes[path] = node;
    }

    std::vector<std::string> Below(const std::string &path) const
    {
        std::vector<std::string> paths;

        for (const auto &entry : nodes) {
            if (entry.first.rfind(path + "/", 0) == 0) {
                paths.push_back(entry.first);
            }
        }
        return paths;
    }

    std::string Status(const Node &node, const std::string &name = "") const
    {
        return R"({"pathSuffix":")" + name + R"(","type":")" +
               (node.directory ? "DIRECTORY" : "FILE") + R"(","permission":")" + node.permission +
               R"(","length":)" + std::to_string(node.bytes.size()) + R"(,"modificationTime":)" +
               std::to_string(node.id) + (httpfs ? "" : R"(,"fileId":)" + std::to_string(node.id)) +
               "}";
    }

    std::string Rename(const std::string &from, std::string to, bool overwrite)
    {
        to = httpfs ? Escaped(to) : to;
        if (httpfs && nodes.count(to) > 0 && nodes[to].directory) {
            to += from.substr(from.rfind('/'));
        }
        if (nodes.count(from) == 0 || nodes.count(to.substr(0, to.rfind('/'))) == 0) {
            return httpfs ? Boolean(false) : Exception("FileNotFoundException");
        }
        if (nodes.count(to) > 0 && (httpfs || !overwrite)) {
            return httpfs ? Boolean(false) : Exception("FileAlreadyExistsException");
        }

        std::vector<std::string> paths = Below(from);

        paths.push_back(from);
        for (const std::string &path : paths) {
            nodes[to + path.substr(from.size())] = nodes[path];
            nodes.erase(path);
        }
        return httpfs ? Boolean(true) : Json("");
    }

    std::string List(const std::string &path)
    {
        std::string rows;

        for (const std::string &below : Below(path)) {
            if (below.rfind('/') == path.size()) {
                rows +=
                    (rows.empty() ? "" : ",") + Status(nodes[below], below.substr(path.size() + 1));
            }
        }
        return Json(R"({"FileStatuses":{"FileStatus":[)" + rows + "]}}");
    }

    std::string Answer(const FakeRequest &request, const std::string &url)
    {
        std::string op = Parameter(request, "op");
        FakeRequest decoder = request;

        decoder.path = "path=" + request.path.substr(0, request.path.find('?')).substr(11);

        std::string path = Parameter(decoder, "path");

        path = path == "/" ? "" : path;
        if ((op == "CREATE" || op == "OPEN") && Parameter(request, "&data").empty()) {
            return FakeServer::Answer("307 Temporary Redirect",
                                      "Location: " + url + request.path + "&data=true\r\n", "");
        }
        if (op == "CREATE") {
            std::string permission = Parameter(request, "permission");

            Make(path, {false, request.body, permission.empty() ? "644" : permission, "", 0});
            return Json("", "201 Created");
        }
        if (op == "MKDIRS") {
            Make(path, {true, "", "755", "", 0});
            return Boolean(true);
        }
        if (op == "RENAME") {
            return Rename(path, Parameter(request, "destination"),
                          Parameter(request, "renameoptions") == "OVERWRITE");
        }
        if (op == "DELETE") {
            return Below(path).empty() ? Boolean(nodes.erase(path) > 0)
                                       : Exception("PathIsNotEmptyDirectoryException");
        }
        if (nodes.count(path) == 0) {
            return Exception("FileNotFoundException");
        }

        Node &node = nodes[path];

        if (op == "SETXATTR") {
            node.made_by = Parameter(request, "xattr.value");
            return Json("");
        }
        if (op == "GETXATTRS") {
            return Json(R"({"XAttrs":[{"value":")" + node.made_by + "\"}]}");
        }
        if (op == "OPEN") {
            return Json(node.bytes.substr(std::stoul(Parameter(request, "offset"))));
        }
        return op == "GETFILESTATUS" ? Json(R"({"FileStatus":)" + Status(node) + "}") : List(path);
    }

    // "/a=bytes /d/ "; files that listings hide only with `hidden`.
    std::string Contents(bool hidden = false) const
    {
        std::string all;

        for (const auto &[path, node] : nodes) {
            if (!path.empty() && (hidden || path.find("/.goosefs-new-") == std::string::npos)) {
                all += path + (node.directory ? "/ " : "=" + node.bytes + " ");
            }
        }
        return all;
    }
};

const char kHalf[] = "half";
const char kAway[] = "away"; // this request and all later ones get no answer

const std::string kBadAnswers[] = {
    Json(""),
    Json("{}"),
    Json("\x01garbage"),
    Json("<html>Sign in</html>"),
    Json(R"({"RemoteException":{"exception":"IOException"}})"),
    Boolean(false),
    Json("", "202 Accepted"),
    FakeServer::Answer("302 Found", "Location: /elsewhere\r\n", ""),
    Json("", "400 Bad Request"),
    Exception("AccessControlException"),
    Json("<html>Not Found</html>", "404 Not Found"),
    Json("", "412 Precondition Failed"),
    Json("", "500 Internal Server Error"),
    kHalf,
    "close",
    kAway,
};

class HdfsModel : public Mounted
{
  public:
    // "/a=bytes /d/ "
    void Begin(bool httpfs, const std::string &contents)
    {
        std::istringstream words(contents);
        std::lock_guard<std::mutex> lock(mutex_);

        model_ = Model();
        model_.httpfs = httpfs;
        model_.nodes[""].directory = true;
        for (std::string word; words >> word;) {
            size_t end = std::min(word.find('='), word.size() - 1);

            model_.Make(word.substr(0, end),
                        {word[end] == '/', word.substr(end + 1), "640", "", 0});
        }
        methods_.clear();
        bad_at_ = SIZE_MAX;
        Mount();
    }

    void Mount()
    {
        Open("webhdfs://127.0.0.1:" + std::to_string(server_.port()) + "/");
    }

    void Spoil(size_t request, const std::string &answer, bool applied)
    {
        std::lock_guard<std::mutex> lock(mutex_);

        bad_at_ = request;
        bad_ = answer;
        applied_ = applied;
    }

    // The file of the next CREATE appears only with the third request after the redirect.
    void CreateLate()
    {
        std::lock_guard<std::mutex> lock(mutex_);

        late_path_.clear();
        late_requests_ = 3;
    }

    bool HasCreatedLate()
    {
        std::lock_guard<std::mutex> lock(mutex_);

        return late_requests_ == 0;
    }

    void RemoveRoot()
    {
        std::lock_guard<std::mutex> lock(mutex_);

        model_.nodes.clear();
    }

    // Of the CREATEs so far.
    std::set<std::string> Created()
    {
        std::lock_guard<std::mutex> lock(mutex_);

        return created_;
    }

    Model Now()
    {
        std::lock_guard<std::mutex> lock(mutex_);

        return model_;
    }

    std::vector<std::string> Methods()
    {
        std::lock_guard<std::mutex> lock(mutex_);

        return methods_;
    }

  private:
    std::string Serve(const FakeRequest &request)
    {
        std::lock_guard<std::mutex> lock(mutex_);
        size_t n = methods_.size();

        methods_.push_back(request.method);
        if (n > bad_at_ && bad_ == kAway) {
            return "close";
        }

        if (Parameter(request, "op") == "CREATE") {
            late_path_ = request.path.substr(0, request.path.find('?')).substr(11);
            created_.insert(late_path_);
        } else if (!late_path_.empty() && late_requests_ > 0 && --late_requests_ == 0) {
            model_.Make(late_path_, {});
        }

        Model scratch = model_;
        std::string answer =
            (n != bad_at_ || applied_ ? model_ : scratch).Answer(request, server_.Url(""));

        if (n != bad_at_) {
            return answer;
        }
        if (bad_ == kHalf) {
            std::string body = answer.substr(answer.find("\r\n\r\n") + 4);

            return Json(body.substr(0, body.size() / 2));
        }
        return bad_ == kAway ? "close" : bad_;
    }

    std::mutex mutex_;
    Model model_;
    std::string late_path_;
    std::set<std::string> created_;
    int late_requests_ = 0;
    std::vector<std::string> methods_;
    size_t bad_at_ = SIZE_MAX;
    std::string bad_;
    bool applied_ = false;
    FakeServer server_{[this](const FakeRequest &request) { return Serve(request); }};
};

TEST_F(HdfsModel, HttpFsTakesAnOverwriteAndARenameOverAFile)
{
    Begin(true, "/f=old /g=other");
    ASSERT_EQ(0, Put("f", "new", Version("f").c_str())) << err_.text;
    EXPECT_EQ(Version("f"), version_);
    EXPECT_EQ("640", Now().nodes["/f"].permission);
    EXPECT_EQ("no", Ability("rename over a file"));
    ASSERT_EQ(0, Rename("f", "g")) << err_.text;
    EXPECT_EQ("/g=new ", Now().Contents(true));
}

TEST_F(HdfsModel, NothingGetsTheNameThatHttpFsWouldMakeOfOneWithMarkup)
{
    const std::string before = "/R&D/ /f=x /it's=old ";

    Begin(true, before);
    for (const char *path : {"a<b", "R&D/new", "it's"}) {
        EXPECT_EQ(GFS_EINVAL, Rename("f", path)) << path;
        EXPECT_NE(nullptr, strstr(err_.text, "HttpFS")) << err_.text;
    }
    EXPECT_EQ(GFS_EINVAL, Put("a\"b", "new", ""));
    EXPECT_EQ(GFS_EINVAL, Put("it's", "new", Version("it's").c_str()));
    EXPECT_EQ(before, Now().Contents(true));
    EXPECT_TRUE(Created().empty());

    ASSERT_EQ(0, Rename("it's", "plain")) << err_.text;
}

TEST_F(HdfsModel, ANameNodeTakesMarkupAfterOneProbe)
{
    Begin(false, "/f=x");
    ASSERT_EQ(0, Rename("f", "R&D/it's")) << err_.text;
    EXPECT_EQ("/R&D/ /R&D/it's=x ", Now().Contents(true));

    const size_t probing = Methods().size();

    ASSERT_EQ(0, Rename("R&D/it's", "R&D/a<b")) << err_.text;
    EXPECT_LT(Methods().size() - probing, probing);
}

TEST_F(HdfsModel, OneBadAnswerToTheProbeRefusesMarkupOnlyOnce)
{
    Begin(false, "/f=x");
    Spoil(2, Boolean(false), false); // after the look at the source, and the probe's MKDIRS
    EXPECT_EQ(GFS_EINVAL, Rename("f", "it's"));
    ASSERT_EQ(0, Rename("f", "it's")) << err_.text;
    EXPECT_EQ("/it's=x ", Now().Contents(true));
}

// As the upload of a spilled file does.
TEST_F(HdfsModel, AnUploadThatHasTheLastConnectionReadsFromTheOrigin)
{
    limits_.connections = 1;
    limits_.metadata_timeout_ns = 5 * GFS_NS_PER_S;
    Begin(false, "/segment=bytes");

    const auto read = [](void *ufs, uint64_t offset, void *buffer, size_t len, gfs_err *err) {
        gfs_ufs_range range = {};

        range.path = "segment";
        range.object_size = 5;
        range.offset = offset;
        range.length = len;
        return gfs_ufs_read(static_cast<gfs_ufs *>(ufs), &range, buffer, nullptr, err);
    };
    const gfs_ufs_source source = {5, read, ufs_, nullptr};
    const gfs_ufs_target target = {"f", nullptr, "w1", nullptr, nullptr};

    ASSERT_EQ(0, gfs_ufs_put(ufs_, &target, &source, version_, &err_)) << err_.text;
    EXPECT_EQ("/f=bytes /segment=bytes ", Now().Contents(true));
}

TEST_F(HdfsModel, AMissingRootIsNotMadeAnew)
{
    Begin(false, "/f=old");
    const std::string version = Version("f");
    RemoveRoot();

    EXPECT_EQ(GFS_EUNAVAIL, Put("new", "bytes", GFS_UFS_NO_OBJECT));
    EXPECT_EQ(GFS_EUNAVAIL, Put("f", "bytes", version.c_str()));
    EXPECT_EQ(GFS_EUNAVAIL, gfs_ufs_make_directory(ufs_, "d", &err_));
    EXPECT_TRUE(Now().nodes.empty());
}

// The first data node may carry out its CREATE after the second has finished.
TEST_F(HdfsModel, EachDataNodeWritesAFileOfItsOwn)
{
    Begin(false, "");
    Spoil(Methods().size() + 3, "close", true); // the root, the target, the name node's redirect

    ASSERT_EQ(0, Put("f", "bytes", GFS_UFS_NO_OBJECT)) << err_.text;
    EXPECT_EQ(2u, Created().size());
    EXPECT_EQ("/f=bytes ", Now().Contents(true));
}

TEST_F(HdfsModel, HttpFsDoesNotMoveADirectoryIntoAnother)
{
    Begin(true, "/a/f=x /empty/ /full/g=y");
    EXPECT_EQ(GFS_ENOTEMPTY, Rename("a", "full"));
    ASSERT_EQ(0, Rename("a", "empty")) << err_.text;
    EXPECT_EQ("/empty/ /empty/f=x /full/ /full/g=y ", Now().Contents(true));
}

TEST_F(HdfsModel, AFileThatOnlyLooksLeftOverKeepsItsDirectory)
{
    Begin(false, "/d/.goosefs-new-notes=x");
    EXPECT_EQ(GFS_ENOTEMPTY, gfs_ufs_remove_directory(ufs_, "d", &err_));
    EXPECT_EQ(1u, Now().nodes.count("/d/.goosefs-new-notes"));
}

TEST_F(HdfsModel, TheTrialFindsBothWritable)
{
    for (bool httpfs : {false, true}) {
        gfs_ufs_trial trial;

        Begin(httpfs, "/f=x");
        ASSERT_EQ(0, gfs_ufs_try_writes(ufs_, "", &trial, &err_)) << err_.text;
        for (size_t i = 0; i < trial.count; i++) {
            EXPECT_GE(GFS_UFS_UNSUPPORTED, trial.rows[i].verdict) << trial.rows[i].text;
        }
        EXPECT_EQ(httpfs ? "no" : "yes", Ability("rename over a file"));
        EXPECT_EQ("/f=x ", Now().Contents(true));
    }
}

struct Change {
    const char *name;
    std::function<int(HdfsModel &)> run;
    std::vector<std::string> states; // visible: before, in between, and last the result
    const char *kept;                // bytes that exist, if hidden, until the result is there
};

void PrintTo(const Change &change, std::ostream *out)
{
    *out << change.name;
}

// Of the first file that Begin makes.
const char *OldVersion(HdfsModel &m)
{
    return m.Now().httpfs ? "1-3-0" : "1-3-1";
}

// The repeat of a rename that was carried out finds no source.
int Rename(HdfsModel &m)
{
    int rc = m.Rename("f", "g");

    return rc == GFS_ENOENT && m.Now().nodes.count("/f") == 0 ? 0 : rc;
}

// Where the id of a write was lost, its repeat reports a conflict with the write's own file.
int Put(HdfsModel &m, const char *replaces)
{
    int rc = m.Put("f", "new", replaces);
    Node file = m.Now().nodes["/f"];

    return (rc == GFS_EEXIST || rc == GFS_ECHANGED) && file.bytes == "new" && file.made_by.empty()
               ? 0
               : rc;
}

const Change kChanges[] = {
    {"Put", [](HdfsModel &m) { return Put(m, ""); }, {"", "/f=new "}, ""},
    {"Overwrite",
     [](HdfsModel &m) { return Put(m, OldVersion(m)); },
     {"/f=old ", "", "/f=new "},
     "=old "},
    {"Rename", Rename, {"/f=old ", "/g=old "}, "=old "},
    {"RenameOverAFile", Rename, {"/f=old /g=was ", "/f=old ", "/g=old "}, "=was "},
    {"RenameDirectory", Rename, {"/f/ /f/a=x /g/ ", "/f/ /f/a=x ", "/g/ /g/a=x "}, "=x "},
    {"Delete",
     [](HdfsModel &m) { return gfs_ufs_delete(m.ufs_, "f", OldVersion(m), &m.err_); },
     {"/f=old ", ""},
     ""},
    {"MakeDirectory",
     [](HdfsModel &m) { return gfs_ufs_make_directory(m.ufs_, "d", &m.err_); },
     {"", "/d/ "},
     ""},
    {"RemoveDirectory",
     [](HdfsModel &m) { return gfs_ufs_remove_directory(m.ufs_, "d", &m.err_); },
     {"/d/ /f=old ", "/f=old "},
     ""},
};

class HdfsFaults : public HdfsModel, public testing::WithParamInterface<std::tuple<Change, bool>>
{
  protected:
    void Try(size_t request, const std::string &answer, bool applied)
    {
        const auto &[change, httpfs] = GetParam();
        const std::vector<std::string> &states = change.states;

        SCOPED_TRACE(testing::Message() << request << (applied ? " applied: " : ": ") << answer);
        Begin(httpfs, states.front());
        Spoil(request, answer, applied);

        int rc = change.run(*this);
        std::string contents = Now().Contents();

        ASSERT_NE(states.end(), std::find(states.begin(), states.end(), contents)) << contents;
        if (contents != states.back()) {
            ASSERT_GT(0, rc) << "success was reported";
            ASSERT_NE(std::string::npos, Now().Contents(true).find(change.kept));
        }
        if (rc < 0) {
            Spoil(SIZE_MAX, "", false);
            Mount(); // another process
            ASSERT_EQ(0, change.run(*this)) << "the repeat: " << err_.text;
            ASSERT_EQ(states.back(), Now().Contents());
        }
    }
};

TEST_P(HdfsFaults, LoseNothing)
{
    const auto &[change, httpfs] = GetParam();

    Begin(httpfs, change.states.front());
    ASSERT_EQ(0, change.run(*this)) << err_.text;
    ASSERT_EQ(change.states.back(), Now().Contents(true));

    const std::vector<std::string> methods = Methods();

    for (size_t i = 0; i < methods.size(); i++) {
        for (const std::string &answer : kBadAnswers) {
            ASSERT_NO_FATAL_FAILURE(Try(i, answer, true));
            if (methods[i] != "GET") {
                ASSERT_NO_FATAL_FAILURE(Try(i, answer, false));
            }
        }
    }
}

INSTANTIATE_TEST_SUITE_P(All, HdfsFaults,
                         testing::Combine(testing::ValuesIn(kChanges), testing::Bool()),
                         [](const testing::TestParamInfo<HdfsFaults::ParamType> &row) {
                             return std::string(std::get<0>(row.param).name) +
                                    (std::get<1>(row.param) ? "AtHttpFs" : "");
                         });

TEST_F(HdfsModel, AnUploadThatItsSourceEndsLeavesNoFileThatTheServerCreatesLate)
{
    for (int code : {GFS_ECANCELLED, GFS_EABORTED, GFS_ECORRUPT, GFS_EIO}) {
        gfs_ufs_source source{};
        gfs_ufs_target target{};

        source.length = 1;
        source.read = [](void *arg, uint64_t, void *, size_t, gfs_err *) {
            return *static_cast<int *>(arg);
        };
        source.arg = &code;
        target.path = "f";
        Begin(true, "");
        CreateLate();
        EXPECT_EQ(code, gfs_ufs_put(ufs_, &target, &source, nullptr, &err_));
        EXPECT_TRUE(HasCreatedLate());
        EXPECT_EQ("", Now().Contents(true));
    }
}

} // namespace
