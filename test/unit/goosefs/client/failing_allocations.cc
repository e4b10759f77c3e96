#include "failing_allocations.h"

#include <cstddef>

static thread_local FailingAllocations *current;

FailingAllocations::FailingAllocations(unsigned one_in, unsigned seed)
    : one_in_(one_in), random_(seed)
{
    current = this;
}

FailingAllocations::~FailingAllocations()
{
    current = nullptr;
}

bool FailingAllocations::NextFails()
{
    return current != nullptr && current->one_in_ != 0 &&
           current->random_() % current->one_in_ == 0;
}

// NOLINTBEGIN: the linker's --wrap dictates these names
extern "C" {
void *__real_malloc(size_t size);
void *__real_calloc(size_t n, size_t size);
void *__real_realloc(void *old, size_t size);
void *__wrap_malloc(size_t size);
void *__wrap_calloc(size_t n, size_t size);
void *__wrap_realloc(void *old, size_t size);

void *__wrap_malloc(size_t size)
{
    return FailingAllocations::NextFails() ? nullptr : __real_malloc(size);
}

void *__wrap_calloc(size_t n, size_t size)
{
    return FailingAllocations::NextFails() ? nullptr : __real_calloc(n, size);
}

void *__wrap_realloc(void *old, size_t size)
{
    return FailingAllocations::NextFails() ? nullptr : __real_realloc(old, size);
}
}
// NOLINTEND
