// A file, and the masters' answer about it, for tests of the names cache.
#ifndef GFS_TEST_CLIENT_NAMES_INFO_H
#define GFS_TEST_CLIENT_NAMES_INFO_H

#include <string>

#include "dircache/names_priv.h"

namespace names_test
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

} // namespace names_test

#endif
