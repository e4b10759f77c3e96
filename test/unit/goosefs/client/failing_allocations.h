// Lets the product's malloc, calloc and realloc fail at random, on the thread that has this object. Shared libraries and `new` are spared.
#ifndef GFS_TEST_CLIENT_FAILING_ALLOCATIONS_H
#define GFS_TEST_CLIENT_FAILING_ALLOCATIONS_H

#include <random>

class FailingAllocations
{
  public:
    // One of `one_in` fails; 0: none does.
    FailingAllocations(unsigned one_in, unsigned seed);
    ~FailingAllocations();
    FailingAllocations(const FailingAllocations &) = delete;
    FailingAllocations &operator=(const FailingAllocations &) = delete;

    static bool NextFails();

  private:
    const unsigned one_in_;
    std::mt19937 random_;
};

#endif
