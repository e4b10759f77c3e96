// The file tree over a blob service, with markers as Google has them ("d/") and as Azure has them ("d").
#include <sys/stat.h>

#include <algorithm>
#include <vector>

#include "../mounted.h"
#include "memory_service.h"

namespace
{

using Fault = MemoryService::Fault;
using Names = std::vector<std::string>;

class Blob : public Mounted, public testing::WithParamInterface<const char *>
{
  public:
    Blob() : service_(GetParam())
    {
        driver_.writes = &gfsi_blob_writes;
        driver_.stat = gfsi_blob_stat;
        driver_.list = gfsi_blob_list;
        driver_.link = gfsi_blob_link;
        driver_.read = gfsi_blob_read;
        driver_.abilities = gfsi_blob_abilities;
        driver_.close = [](void *) {};
        ufs_ = static_cast<gfs_ufs *>(calloc(1, sizeof(gfs_ufs)));
        ufs_->driver = &driver_;
        ufs_->scheme = "memory";
        ufs_->mount = static_cast<gfsi_blob_mount *>(&service_);
        ufs_->display = service_.display;
    }

    ~Blob() override
    {
        ufs_ = gfs_ufs_close(ufs_);
    }

    std::string Theirs(const std::string &path, const std::string &bytes)
    {
        service_.Store("p/" + path, {bytes, "", {{"camera", "north"}}, "video/mp4", false});
        return service_.blobs.at("p/" + path).version;
    }

    std::string Bytes(const std::string &path)
    {
        return service_.blobs.count("p/" + path) != 0 ? service_.blobs.at("p/" + path).bytes : "-";
    }

    // "d/" is a directory, "l -> t" a link. An error is its name.
    Names List(const char *path)
    {
        gfs_ufs_pages pages = {};
        gfs_ufs_listing *listing = nullptr;
        Names names;

        pages.lacks_metadata = [](void *, const char *, const gfs_ufs_stat *) { return true; };

        const int rc = gfs_ufs_list_pages(ufs_, path, &pages, &listing, &err_);

        if (rc < 0) {
            return {gfs_err_name(rc)};
        }
        for (size_t i = 0; i < gfs_ufs_listing_count(listing); i++) {
            const gfs_ufs_entry *entry = gfs_ufs_listing_at(listing, i);

            names.push_back(std::string(entry->name) +
                            (entry->stat.type == GFS_UFS_DIRECTORY ? "/" : "") +
                            (entry->link != nullptr ? std::string(" -> ") + entry->link : ""));
        }
        gfs_ufs_listing_free(listing);
        return names;
    }

    // Each fault in each changing request of `operation`, which is repeated if it fails, as masters do.
    void Sweep(const std::function<void()> &prepare, const std::function<int()> &operation,
               const std::function<void(bool done)> &check)
    {
        for (const Fault fault :
             {Fault::kRefused, Fault::kLost, Fault::kRepeated, Fault::kGarbled, Fault::kIgnored}) {
            for (int n = 0; n == 0 || n <= service_.changes; n++) {
                SCOPED_TRACE(testing::Message() << "fault " << int(fault) << " in request " << n);
                service_.blobs.clear();
                service_.fault = Fault::kNone;
                prepare();
                service_.changes = 0;
                service_.faulty = n;
                service_.fault = fault;

                const int rc = operation();

                check(rc == 0);
                if (rc < 0) {
                    EXPECT_EQ(0, operation()) << err_.text;
                    check(true);
                }
            }
        }
    }

    MemoryService service_;
    gfsi_ufs_driver driver_ = {};
};

INSTANTIATE_TEST_SUITE_P(Markers, Blob, testing::Values("/", ""), [](const auto &marker) {
    return *marker.param != '\0' ? "WithSlash" : "WithoutSlash";
});

TEST_P(Blob, TheTrialAllowsAllThatItTries)
{
    gfs_ufs_trial trial;

    ASSERT_EQ(0, gfs_ufs_try_writes(ufs_, "", &trial, &err_)) << err_.text;
    for (size_t i = 0; i < trial.count; i++) {
        const std::string name = trial.rows[i].operation;

        EXPECT_EQ(name == "tags" || name == "part copy" ? GFS_UFS_NOT_TRIED : GFS_UFS_ALLOWED,
                  trial.rows[i].verdict)
            << trial.rows[i].operation << ": " << trial.rows[i].text;
    }
    EXPECT_TRUE(trial.writable);
    EXPECT_TRUE(service_.blobs.empty());
}

TEST_P(Blob, AListingHasEachNameOnceWhateverThePageSize)
{
    const gfs_ufs_target link = {"link", nullptr, nullptr, nullptr, nullptr};

    for (const char *path : {"a-1", "a.2", "a/x", "both", "both/x", "bad//x", ".goosefs-new-x/1"}) {
        Theirs(path, "x");
    }
    ASSERT_EQ(0, gfs_ufs_make_directory(ufs_, "a", &err_));
    ASSERT_EQ(0, gfs_ufs_make_directory(ufs_, "empty", &err_));
    ASSERT_EQ(0, gfs_ufs_put_link(ufs_, &link, "a/x", nullptr, &err_));
    for (service_.page_size = 1; service_.page_size < 12; service_.page_size++) {
        EXPECT_EQ((Names{"a/", "a-1", "a.2", "bad/", "both/", "empty/", "link -> a/x"}), List(""));
        EXPECT_EQ(Names{"x"}, List("a"));
        EXPECT_EQ(Names{}, List("bad"));
        EXPECT_EQ(Names{}, List("empty"));
        EXPECT_EQ(Names{gfs_err_name(GFS_ENOENT)}, List("a-1"));
        EXPECT_EQ(Names{gfs_err_name(GFS_ENOENT)}, List("missing"));
    }
}

// A rename walks each directory that it is given.
TEST_P(Blob, AnExactListingHasADirectoryInOnePartOnly)
{
    const auto take = [](void *arg, const gfs_ufs_listing *part, const char *, gfs_err *) {
        for (size_t i = 0; i < gfs_ufs_listing_count(part); i++) {
            static_cast<Names *>(arg)->emplace_back(gfs_ufs_listing_at(part, i)->name);
        }
        return 0;
    };

    for (const char *path : {"a-1", "a-2", "a.3", "a/x", "b"}) {
        Theirs(path, "x");
    }
    ASSERT_EQ(0, gfs_ufs_make_directory(ufs_, "a", &err_));
    for (service_.page_size = 1; service_.page_size < 7; service_.page_size++) {
        Names names;
        const gfs_ufs_pages pages = {take, nullptr, nullptr, &names, GFS_UFS_LISTING_EXACT};
        gfs_ufs_listing *last = nullptr;

        ASSERT_EQ(0, gfs_ufs_list_pages(ufs_, "", &pages, &last, &err_)) << err_.text;
        take(&names, last, "", nullptr);
        gfs_ufs_listing_free(last);
        std::sort(names.begin(), names.end());
        EXPECT_EQ((Names{"a", "a-1", "a-2", "a.3", "b"}), names) << service_.page_size;
    }
}

TEST_P(Blob, PagesThatDoNotEndAreAnError)
{
    for (const char *path : {"a", "b", "c"}) {
        Theirs(path, "x");
    }
    service_.pages_end = false;
    EXPECT_EQ(Names{gfs_err_name(GFS_EPROTO)}, List(""));
}

TEST_P(Blob, AnotherWritersObjectIsNotReplaced)
{
    const std::string first = Theirs("f", "1");

    Theirs("f", "2");
    EXPECT_EQ(GFS_EEXIST, Put("f", "ours", GFS_UFS_NO_OBJECT));
    EXPECT_EQ(GFS_ECHANGED, Put("f", "ours", first.c_str()));
    EXPECT_EQ(GFS_EEXIST, Upload("f", "ours", GFS_UFS_NO_OBJECT));
    EXPECT_EQ(GFS_ECHANGED, Upload("f", "ours", first.c_str()));
    EXPECT_EQ(GFS_ECHANGED, gfs_ufs_delete(ufs_, "f", first.c_str(), &err_));
    EXPECT_EQ(GFS_ECHANGED, gfs_ufs_rename(ufs_, "f", first.c_str(), "g", &err_));
    EXPECT_EQ("2", Bytes("f"));
    EXPECT_EQ("-", Bytes("g"));
}

TEST_P(Blob, AnotherProgramsCopyOfOurObjectIsNotOurs)
{
    char id[GFS_UFS_WRITE_ID_MAX + 1];

    ASSERT_EQ(0, Put("f", "ours", GFS_UFS_NO_OBJECT));
    service_.Store("p/g", service_.blobs.at("p/f"));
    ASSERT_EQ(0, gfs_ufs_maker(ufs_, "f", id, nullptr, &err_));
    EXPECT_STREQ("w1", id);
    EXPECT_EQ(GFS_ENOENT, gfs_ufs_maker(ufs_, "g", id, nullptr, &err_));
    EXPECT_EQ(GFS_EEXIST, Put("g", "ours", GFS_UFS_NO_OBJECT));
}

TEST_P(Blob, AWriteSurvivesEachFaultAndKeepsTheAttributes)
{
    std::string old;

    for (const bool in_parts : {false, true}) {
        Sweep([&] { old = Theirs("f", "old"); },
              [&] {
                  return in_parts ? Upload("f", "new!", old.c_str())
                                  : Put("f", "new!", old.c_str());
              },
              [&](bool done) {
                  const MemoryBlob &blob = service_.blobs.at("p/f");

                  EXPECT_TRUE(blob.bytes == "new!" || (!done && blob.bytes == "old"));
                  EXPECT_TRUE(!done || (blob.version == version_ && service_.parts.empty()));
                  EXPECT_EQ("north", blob.metadata.at("camera"));
                  EXPECT_EQ("video/mp4", blob.type);
              });
    }
}

TEST_P(Blob, ARenameNeverLosesTheBytes)
{
    for (const size_t size : {size_t{3}, size_t{250}}) {
        for (const bool copies : {true, false}) {
            const std::string bytes = std::string(size - 1, 'x') + "y";

            service_.copies = copies;
            Sweep(
                [&] {
                    Theirs("from", bytes);
                    Theirs("to", "old");
                },
                [&] {
                    const int rc = gfs_ufs_rename(ufs_, "from", nullptr, "to", &err_);

                    return rc == GFS_ENOENT ? 0 : rc;
                },
                [&](bool done) {
                    EXPECT_TRUE(Bytes("to") == bytes || (!done && Bytes("from") == bytes));
                    EXPECT_TRUE(!done || Bytes("from") == "-");
                });
        }
    }
}

TEST_P(Blob, ARepeatedCopyKnowsItsFirstTry)
{
    const gfs_ufs_target to = {"to", GFS_UFS_NO_OBJECT, nullptr, nullptr, nullptr};

    Sweep([&] { Theirs("from", "bytes"); },
          [&] { return gfs_ufs_copy_to(ufs_, "from", nullptr, &to, version_, &err_); },
          [&](bool done) { EXPECT_TRUE(!done || service_.blobs.at("p/to").version == version_); });
    Theirs("to", "other");
    EXPECT_EQ(GFS_EEXIST, gfs_ufs_copy_to(ufs_, "from", nullptr, &to, nullptr, &err_));
}

TEST_P(Blob, ACopyOfTheWrongLengthIsDeleted)
{
    const gfs_ufs_target to = {"to", GFS_UFS_NO_OBJECT, nullptr, nullptr, nullptr};

    Theirs("from", "bytes");
    service_.copied_max = 2;

    EXPECT_EQ(GFS_EUNAVAIL, gfs_ufs_copy_to(ufs_, "from", nullptr, &to, nullptr, &err_));
    EXPECT_TRUE(std::string(err_.text).contains("2 bytes instead of 5")) << err_.text;
    EXPECT_FALSE(service_.blobs.contains("p/to"));
    EXPECT_EQ("bytes", service_.blobs.at("p/from").bytes);
}

TEST_P(Blob, ACopyOfTheWrongLengthStaysIfItsSourceIsGone)
{
    Theirs("from", "bytes");
    service_.copied_max = 2;
    service_.after_make = [&] { service_.blobs.erase("p/from"); };

    EXPECT_EQ(GFS_EUNAVAIL, gfs_ufs_copy(ufs_, "from", nullptr, "to", nullptr, &err_));
    EXPECT_EQ("by", Bytes("to"));
}

TEST_P(Blob, ACopyOfTheWrongLengthStaysIfItsSourceIsReplaced)
{
    Theirs("from", "bytes");
    service_.copied_max = 2;
    service_.after_make = [&] { Theirs("from", "other"); };

    EXPECT_EQ(GFS_EUNAVAIL, gfs_ufs_copy(ufs_, "from", nullptr, "to", nullptr, &err_));
    EXPECT_EQ("by", Bytes("to"));
    EXPECT_EQ("other", Bytes("from"));
}

TEST_P(Blob, ADirectoryIsMadeAndRemovedDespiteEachFault)
{
    const gfs_ufs_access access = ModeAndOwner(0750, 12, 34);

    Sweep([] {}, [&] { return gfs_ufs_make_directory_with(ufs_, "d", &access, &err_); },
          [&](bool done) {
              gfs_ufs_access stored;

              ASSERT_EQ(0, gfs_ufs_directory_access(ufs_, "d", &stored, &err_));
              EXPECT_TRUE(!done || (stored.mode == 0750 && stored.uid == 12));
          });
    Sweep([&] { ASSERT_EQ(0, gfs_ufs_make_directory(ufs_, "d", &err_)); },
          [&] { return gfs_ufs_remove_directory(ufs_, "d", &err_); },
          [&](bool done) { EXPECT_TRUE(!done || service_.blobs.empty()); });
}

TEST_P(Blob, FilesAndDirectoriesDoNotTakeEachOthersPlace)
{
    Theirs("file", "x");
    Theirs("full/x", "x");
    ASSERT_EQ(0, gfs_ufs_make_directory(ufs_, "empty", &err_));

    EXPECT_EQ(GFS_EEXIST, gfs_ufs_make_directory(ufs_, "file", &err_));
    EXPECT_EQ(0, gfs_ufs_remove_directory(ufs_, "file", &err_));
    EXPECT_EQ(GFS_ENOTEMPTY, gfs_ufs_remove_directory(ufs_, "full", &err_));
    EXPECT_EQ(GFS_EUNSUPPORTED, gfs_ufs_rename(ufs_, "full", nullptr, "moved", &err_));
    (void)gfs_ufs_delete(ufs_, "empty", nullptr, &err_);
    EXPECT_EQ((Names{"empty/", "file", "full/"}), List(""));
}

TEST_P(Blob, NewBytesDropTheOldTimeAndKeepTheMode)
{
    gfs_ufs_access access = ModeAndOwner(0640);
    const gfs_ufs_target target = {"f", nullptr, nullptr, &access, nullptr};
    gfs_ufs_stat stat;

    access.has_mtime = true;
    access.mtime_ms = 1500;
    Theirs("f", "x");
    ASSERT_EQ(0, gfs_ufs_set_access(ufs_, &target, nullptr, &err_)) << err_.text;
    ASSERT_EQ(0, gfs_ufs_stat_path(ufs_, "f", &stat, &err_));
    EXPECT_EQ(1500, stat.stored.mtime_ms);

    ASSERT_EQ(0, Put("f", "new", nullptr));
    ASSERT_EQ(0, gfs_ufs_stat_path(ufs_, "f", &stat, &err_));
    EXPECT_FALSE(stat.stored.has_mtime);
    EXPECT_EQ(0640U, stat.stored.mode);
}

TEST_P(Blob, TheRootKeepsItsModeWithoutAVisibleEntry)
{
    gfs_ufs_access access = ModeAndOwner(0700);
    const gfs_ufs_target root = {"", nullptr, nullptr, &access, nullptr};
    gfs_ufs_listing *listing = nullptr;

    access.type = S_IFDIR;
    ASSERT_EQ(0, gfs_ufs_set_access(ufs_, &root, nullptr, &err_)) << err_.text;
    ASSERT_EQ(0, gfs_ufs_list(ufs_, "", &listing, &err_));
    EXPECT_EQ(0U, gfs_ufs_listing_count(listing));
    EXPECT_EQ(0700U, gfs_ufs_listing_access(listing)->mode);
    gfs_ufs_listing_free(listing);
}

TEST_P(Blob, AKeyOverTheLimitIsRefusedBeforeAnyRequest)
{
    EXPECT_EQ(GFS_ENAMETOOLONG, Put(std::string(63, 'n').c_str(), "x", nullptr));
    EXPECT_EQ(0, service_.changes);
    EXPECT_EQ(0, Put(std::string(62, 'n').c_str(), "x", nullptr));
}

TEST_P(Blob, AMissingRootIsNamedByItsPrefix)
{
    const std::string text =
        std::string(service_.display) +
        ": no object lies below 'p/': create that directory, or correct the URI";

    EXPECT_EQ(GFS_ENOENT, Stat(""));
    EXPECT_EQ(text, err_.text);
    err_ = GFS_ERR_INIT;
    EXPECT_EQ(Names{gfs_err_name(GFS_ENOENT)}, List(""));
    EXPECT_EQ(text, err_.text);
}

} // namespace
