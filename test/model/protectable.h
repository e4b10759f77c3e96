// An origin whose owner can take the product's right to write in a part of it.
#pragma once

#include "world.h"

namespace model
{

class ProtectableBucket : public Bucket
{
  public:
    // From now on, each change that the product tries below the directory is refused for lack of
    // rights. The directory ends in a slash.
    virtual void protect(const std::string &directory) = 0;
};

} // namespace model
