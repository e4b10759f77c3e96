// Each request of each change gets each kind of bad answer, with and without its effect. No bytes may be
// lost, no success may be reported that is not true, and a repeat has to finish the change.
#include <functional>

#include <gfs/ufs/bulk.h>

#include "mock_bucket.h"

namespace
{

const char *const kBadAnswers[] = {
    "'status': 200",
    "'status': 200, 'body': '<?xml version=1.0?>  '",
    "'status': 200, 'body': '<Error><Code>InternalError</Code></Error>'",
    "'status': 200, 'headers': {'ETag': 'page'}, 'body': '<html><ETag>1</ETag>Sign in</html>'",
    "'status': 200, 'body': '<CopyObjectResult><ETag>1</ETag></CopyObjectResult>'",
    "'status': 200, 'body': '<DeleteResult/>'",
    "'status': 200, 'body': '<DeleteResult><Deleted><Key>f</Key></Deleted>'",
    "'status': 202",
    "'status': 302, 'headers': {'Location': '/elsewhere'}",
    "'status': 400",
    "'status': 403, 'body': '<Error><Code>AccessDenied</Code></Error>'",
    "'status': 404, 'body': '<html>Not Found</html>'",
    "'status': 409",
    "'status': 412",
    "'status': 500",
    "'status': 501",
    "'truncate': true",
    "'cut': 'before'",
    "'cut': 'body'",
};

struct Change {
    const char *name;
    const char *profile;
    std::string objects;
    std::function<int(MockBucket &)> run;
    std::vector<std::string> states; // of the bucket: before, in between, and last the result
};

void PrintTo(const Change &change, std::ostream *out)
{
    *out << change.name;
}

const char kOldETag[] = "\"149603e6c03516362a8da23f624db945\"";
const std::string kOld = "'f': {'body': 'old', 'tags': 'k=v', 'headers': {'x-amz-meta-m': '1'}}";
const std::string kLargeOld = std::string("'f': {") + MockBucket::kLarge +
                              ", 'tags': 'k=v', 'headers': {'x-amz-meta-m': '1'}}";

// The repeat of a rename that was carried out finds no source.
int Rename(MockBucket &m)
{
    int rc = m.Rename("f", "g");

    return rc == GFS_ENOENT && MockBucket::State().objects.count("f") == 0 ? 0 : rc;
}

int MakeDirectory(MockBucket &m)
{
    return gfs_ufs_make_directory(m.ufs_, "d", &m.err_);
}

// As the masters do it: what the list leaves is deleted one by one. "g" has another version than expected, and has to stay.
int DeleteMany(MockBucket &m)
{
    gfs_ufs_deletion items[] = {{"d", kOldETag, false},
                                {"e", kOldETag, false},
                                {"f", kOldETag, false},
                                {"g", kOldETag, false},
                                {"h", kOldETag, false}};
    const gfs_ufs_deletions list = {items, std::size(items), nullptr, nullptr};

    (void)gfs_ufs_delete_many(m.ufs_, &list, &m.err_);
    EXPECT_FALSE(items[3].deleted);
    for (const gfs_ufs_deletion &item : items) {
        int rc = item.deleted || &item == &items[3]
                     ? 0
                     : gfs_ufs_delete(m.ufs_, item.path, item.version, &m.err_);

        if (rc < 0) {
            return rc;
        }
    }
    return 0;
}

const std::string kMany =
    kOld +
    ", 'd': {'copy_of': 'f'}, 'e': {'copy_of': 'f'}, 'h': {'copy_of': 'f'}, 'g': {'body': 'new'}";

// Any of the four may be gone, and in the end all are.
std::vector<std::string> StatesOfMany()
{
    std::vector<std::string> states;

    for (int left = 15; left >= 0; left--) {
        states.push_back(std::string(left & 1 ? "d=old " : "") + (left & 2 ? "e=old " : "") +
                         (left & 4 ? "f=old " : "") + "g=new " + (left & 8 ? "h=old " : ""));
    }
    return states;
}

const Change kChanges[] = {
    {"Put", "aws", "", [](MockBucket &m) { return m.Put("n", "new", ""); }, {"", "n=new "}},
    {"PutWithoutConditions",
     "oss",
     "",
     [](MockBucket &m) { return m.Put("n", "new", ""); },
     {"", "n=new "}},
    {"Overwrite",
     "ceph",
     kOld,
     [](MockBucket &m) { return m.Put("f", "new", kOldETag); },
     {"f=old ", "f=new "}},
    {"OverwriteInParts",
     "aws",
     kOld,
     [](MockBucket &m) { return m.Upload("f", "new", kOldETag); },
     {"f=old ", "f=new "}},
    {"Copy",
     "aws",
     kOld,
     [](MockBucket &m) { return m.Copy("f", "g", ""); },
     {"f=old ", "f=old g=old "}},
    {"Rename", "aws", kOld, Rename, {"f=old ", "f=old g=old ", "g=old "}},
    {"RenameOverAnObjectOfTheSameSize",
     "cos",
     kOld + ", 'g': {'body': 'was'}",
     Rename,
     {"f=old g=was ", "f=old g=old ", "g=old "}},
    {"RenameInParts",
     "aws",
     kLargeOld,
     Rename,
     {"f=firstlast ", "f=firstlast g=firstlast ", "g=firstlast "}},
    {"Delete",
     "aws",
     kOld,
     [](MockBucket &m) { return gfs_ufs_delete(m.ufs_, "f", kOldETag, &m.err_); },
     {"f=old ", ""}},
    {"DeleteMany", "aws", kMany, DeleteMany, StatesOfMany()},
    {"DeleteManyWithoutConditions", "cos", kMany, DeleteMany, StatesOfMany()},
    {"MakeDirectory", "aws", "", MakeDirectory, {"", "d/= "}},
    {"RemoveDirectory",
     "aws",
     "'d/': {}, 'd2': {'body': 'x'}",
     [](MockBucket &m) { return gfs_ufs_remove_directory(m.ufs_, "d", &m.err_); },
     {"d/= d2=x ", "d2=x "}},
};

class S3Faults : public MockBucket, public testing::WithParamInterface<Change>
{
  protected:
    void Check(int rc)
    {
        const std::vector<std::string> &states = GetParam().states;
        BucketState state = State();

        if (rc == 0) {
            ASSERT_EQ(states.back(), state.Contents()) << "success was reported";
        }
        ASSERT_NE(states.end(), std::find(states.begin(), states.end(), state.Contents()))
            << state.Contents();
        for (auto &[key, object] : state.objects) {
            ASSERT_TRUE(object.body != "firstlast" || object.size == kLargeSize) << key;
            if (object.body == "old" || object.body == "firstlast") {
                ASSERT_TRUE(object.tags.size() == 1 && object.headers.count("x-amz-meta-m")) << key;
            }
        }
    }

    void Try(const std::string &fault)
    {
        const Change &change = GetParam();

        SCOPED_TRACE(fault);
        Begin(change.profile, "'objects': {" + change.objects + "}, 'faults': [{" + fault + "}]");

        int rc = change.run(*this);

        ASSERT_NO_FATAL_FAILURE(Check(rc));
        if (rc < 0) {
            rc = change.run(*this);
            ASSERT_EQ(0, rc) << "the repeat: " << err_.text;
            Check(rc);
        }
    }
};

TEST_P(S3Faults, LoseNothing)
{
    Begin(GetParam().profile, "'objects': {" + GetParam().objects + "}");
    ASSERT_EQ(0, GetParam().run(*this)) << err_.text;

    const std::vector<BucketState::Request> requests = State().requests;

    ASSERT_LE(2u, requests.size());
    for (size_t i = 0; i < requests.size(); i++) {
        const std::string &operation = requests[i].operation;
        bool reads = operation.find("Head") == 0 || operation.find("Get") == 0 ||
                     operation.find("List") == 0;

        SCOPED_TRACE(operation);
        for (const char *answer : kBadAnswers) {
            std::string fault = "'skip': " + std::to_string(i) + ", " + answer;

            ASSERT_NO_FATAL_FAILURE(Try(fault));
            if (!reads) {
                ASSERT_NO_FATAL_FAILURE(Try(fault + ", 'applied': false"));
            }
        }
    }
}

INSTANTIATE_TEST_SUITE_P(All, S3Faults, testing::ValuesIn(kChanges),
                         testing::PrintToStringParamName());

} // namespace
