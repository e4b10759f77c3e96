#include <gfs/base/thread.h>

#include <string>

#include <gtest/gtest.h>

namespace
{

void *TellName(void *arg)
{
    char name[16] = "";

    pthread_getname_np(pthread_self(), name, sizeof(name));
    *static_cast<std::string *>(arg) = name;
    return arg;
}

TEST(Thread, HasItsNameBeforeItRunsAndALongOneIsCut)
{
    std::string name;
    pthread_t thread;
    void *result = nullptr;

    ASSERT_EQ(gfs_thread_start(&thread, "a-name-that-is-too-long", TellName, &name), 0);
    ASSERT_EQ(pthread_join(thread, &result), 0);
    EXPECT_EQ(name, "a-name-that-is-");
    EXPECT_EQ(result, &name);
}

} // namespace
