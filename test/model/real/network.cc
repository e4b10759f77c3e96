#include "network.h"

#include <net/if.h>
#include <net/if_arp.h>
#include <sys/ioctl.h>

#include <algorithm>
#include <cstring>

#include "support/net.h"

#include "process.h"

namespace real
{
namespace
{

constexpr char INTERFACE[] = "eth0";
constexpr int NOBODY = 99;

// A machine's hardware address is 02:00:00:00:00:0N, where N is its number.
void set_neighbor(int socket, int machine, int receiver)
{
    const sockaddr_in address = Address(0, address_of(machine));
    arpreq entry = {};

    memcpy(&entry.arp_pa, &address, sizeof(address));
    entry.arp_ha.sa_family = ARPHRD_ETHER;
    entry.arp_ha.sa_data[0] = 2;
    entry.arp_ha.sa_data[5] = static_cast<char>(receiver);
    entry.arp_flags = ATF_COM | ATF_PERM;
    memcpy(entry.arp_dev, INTERFACE, sizeof(INTERFACE));
    must(ioctl(socket, SIOCSARP, &entry), "an ARP entry");
}

} // namespace

std::string address_of(int machine)
{
    return "10.77.0." + std::to_string(10 + machine);
}

Network::Network(const Sandbox &sandbox) : sandbox_(sandbox)
{
    // Without a hardware address of its own, a bridge changes it as links come.
    run_script(sandbox_, {},
               "ip link set lo up\n"
               "ip link add name hub address 02:00:00:00:00:fe up type bridge\n"
               "ip address add " +
                   HUB_ADDRESS + "/24 dev hub");
}

Descriptor Network::connect(int machine)
{
    Descriptor space = new_namespace(CLONE_NEWNET);
    const Place place = {.network = space.get()};
    std::unique_lock lock(mutex_);
    const std::string link = "link" + std::to_string(links_++);

    lock.unlock();
    // Process 1 is in the hub.
    run_script(sandbox_, place,
               "ip link add eth0 address 02:00:00:00:00:0" + std::to_string(machine) +
                   " up type veth peer name " + link + " netns 1\n" + "ip address add " +
                   address_of(machine) + "/24 dev eth0\n" + "ip link set lo up");
    run_script(sandbox_, {}, "ip link set " + link + " up master hub");

    lock.lock();
    run_at(place, [&] {
        sockets_[machine] =
            Descriptor(must(socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0), "socket"));
    });
    set_neighbors();
    return space;
}

void Network::disconnect(int machine)
{
    const std::lock_guard lock(mutex_);
    const Descriptor socket = std::move(sockets_[machine]);
    ifreq down = {};

    memcpy(down.ifr_name, INTERFACE, sizeof(INTERFACE));
    must(ioctl(socket.get(), SIOCSIFFLAGS, &down), "taking a link down");
}

void Network::begin_partition(unsigned machines)
{
    const std::lock_guard lock(mutex_);

    partitions_.insert(machines);
    set_neighbors();
}

void Network::end_partition(unsigned machines)
{
    const std::lock_guard lock(mutex_);

    partitions_.erase(partitions_.find(machines));
    set_neighbors();
}

void Network::set_neighbors()
{
    for (int from = 0; from < model::MACHINES; from++) {
        for (int to = 0; to < model::MACHINES; to++) {
            const bool is_cut = std::ranges::any_of(
                partitions_, [&](unsigned side) { return (side >> from & 1) != (side >> to & 1); });

            if (from != to && sockets_[from].get() >= 0) {
                set_neighbor(sockets_[from].get(), to, is_cut ? NOBODY : to);
            }
        }
    }
}

} // namespace real
