// A network namespace for each machine, with a link to a bridge in the hub.
//
// Machines have permanent ARP entries for each other. A partition points those at an address that
// no machine has, so packets vanish without an error. The hub reaches every machine that has power.
#pragma once

#include <mutex>
#include <set>

#include "sandbox.h"

namespace real
{

inline const std::string HUB_ADDRESS = "10.77.0.254";
std::string address_of(int machine);

class Network
{
  public:
    explicit Network(const Sandbox &sandbox);

    // Returns a new namespace, which knows no connection of the machine's former boot.
    Descriptor connect(int machine);
    // Nothing leaves the machine afterwards, not even the resets for its dying processes.
    void disconnect(int machine);

    void begin_partition(unsigned machines);
    void end_partition(unsigned machines);

  private:
    void set_neighbors();

    const Sandbox &sandbox_;
    std::mutex mutex_;
    std::array<Descriptor, model::MACHINES> sockets_; // in the namespaces, for ioctls
    std::multiset<unsigned> partitions_;
    int links_ = 0; // Linux removes old links late, so each gets a new name.
};

} // namespace real
