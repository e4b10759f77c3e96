// The path in a name node's redirect to a data node.
#include <cstdlib>
#include <cstring>
#include <string>

#include <gtest/gtest.h>

#include <gfs/base/err.h>

// hdfs.h has C11 atomics.
extern "C" int gfsi_hdfs_restore_names(char **location, const char *asked, gfs_err *err);

namespace
{

std::string Followed(const std::string &asked, const std::string &redirect)
{
    const std::string node = "http://data:1/webhdfs/v1/";
    char *location = strdup((node + redirect).c_str());

    EXPECT_EQ(0, gfsi_hdfs_restore_names(
                     &location, ("http://name:2/webhdfs/v1/" + asked + "?op=A").c_str(), nullptr));

    std::string result = location;

    free(location);
    EXPECT_EQ(0U, result.find(node));
    return result.substr(node.size());
}

TEST(HdfsRedirect, ADecomposedNameIsNotTakenForItsComposedTwin)
{
    EXPECT_EQ("a%2Bb/e%CC%81?op=B/c", Followed("a%2Bb/e%CC%81", "a+b/%C3%A9?op=B/c"));
    EXPECT_EQ("e%CC%81/f?op=B", Followed("e%CC%81/f", "%C3%A9/f?op=B"));
}

TEST(HdfsRedirect, APathThatARouterHasMappedIsKept)
{
    EXPECT_EQ("b/%C3%A9?op=B", Followed("a/%C3%A9", "b/%C3%A9?op=B"));
    EXPECT_EQ("a/f/f?op=B", Followed("a/f", "a/f/f?op=B"));
    EXPECT_EQ("?op=B", Followed("a", "?op=B"));
}

} // namespace
