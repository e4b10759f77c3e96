// Tasks are threads, and only the one that has the turn runs code of the model.
#pragma once

#include <mutex>

namespace real
{

// Has the turn for its lifetime. The turn may be requested under the bucket's lock, and no other.
class Turn
{
  public:
    Turn()
    {
        take();
    }
    ~Turn()
    {
        give();
    }
    Turn(const Turn &) = delete;
    Turn &operator=(const Turn &) = delete;

    static void take()
    {
        mutex_.lock();
        is_mine_ = true;
    }
    static void give()
    {
        is_mine_ = false;
        mutex_.unlock();
    }
    static bool is_mine()
    {
        return is_mine_;
    }

  private:
    static inline std::mutex mutex_;
    static inline thread_local bool is_mine_ = false;
};

// Lets other tasks run for its lifetime.
class Yield
{
  public:
    Yield()
    {
        if (had_turn_) {
            Turn::give();
        }
    }
    ~Yield()
    {
        if (had_turn_) {
            Turn::take();
        }
    }
    Yield(const Yield &) = delete;
    Yield &operator=(const Yield &) = delete;

  private:
    bool had_turn_ = Turn::is_mine();
};

} // namespace real
