#include "fault_log.h"

#include <algorithm>
#include <bit>

#include "plan.h"
#include "text.h"

namespace model
{
namespace
{

// The product's shortest limit is a minute of silence, which counts from a client's last report.
constexpr Nanos OUTAGE = 40 * SECOND;
// Restarts, elections and the back-off of reconnects, on a loaded machine.
constexpr Nanos RECOVERY = 15 * SECOND;
// For so long after a fault, clients may avoid a worker, and so write only one copy.
constexpr Nanos AVOIDANCE = 2 * MINUTE;

// The machines whose worker or master the quorum can't reach.
unsigned servers_of(const Fault &fault)
{
    if (fault.kind == FaultKind::Partition &&
        std::popcount(fault.machines & ALL_MASTERS) > MASTERS / 2) {
        return ~fault.machines & (ALL_NODES | ALL_MASTERS);
    }
    const bool stops_servers = fault.kind == FaultKind::KillServer ||
                               fault.kind == FaultKind::FreezeServer ||
                               fault.kind == FaultKind::Partition ||
                               fault.kind == FaultKind::HungDisk || cuts_power(fault.kind);
    return stops_servers ? fault.machines : 0;
}

unsigned silent_clients_of(const Fault &fault)
{
    if (fault.kind == FaultKind::Partition) {
        return servers_of(fault) & ALL_NODES;
    }
    return fault.kind == FaultKind::FreezeClient ? fault.machines & ALL_NODES : 0;
}

} // namespace

bool is_of_store(FaultKind kind)
{
    return kind == FaultKind::StoreAway || kind == FaultKind::StoreSlow ||
           kind == FaultKind::StoreFaulty || kind == FaultKind::StoreRefuses;
}

FaultLog::FaultLog(const World &world) : world_(world)
{
}

size_t FaultLog::begin(const Fault &fault)
{
    struck_.push_back({fault, world_.now(), NEVER});
    return struck_.size() - 1;
}

void FaultLog::end(size_t index)
{
    struck_[index].end = world_.now();
}

size_t FaultLog::count() const
{
    return struck_.size();
}

std::string FaultLog::describe() const
{
    std::string lines;

    for (const Struck &struck : struck_) {
        lines += text("  ", seconds(struck.begin), " to ",
                      struck.end == NEVER ? "now" : seconds(struck.end), " ",
                      name_of(struck.fault.kind), " ", machine_list(struck.fault.machines), "\n");
    }
    return lines;
}

Nanos FaultLog::calm_since() const
{
    return struck_.empty() ? -NEVER : std::ranges::max(struck_, {}, &Struck::end).end;
}

bool FaultLog::has_mount(int node) const
{
    return std::ranges::none_of(struck_, [node](const Struck &struck) {
        return struck.end == NEVER && (struck.fault.machines >> node & 1) != 0 &&
               (cuts_power(struck.fault.kind) || struck.fault.kind == FaultKind::LoseMount);
    });
}

unsigned FaultLog::sound_workers(Nanos since) const
{
    unsigned sound = ALL_NODES;
    for (const Struck &struck : struck_) {
        if (struck.end >= since) {
            const unsigned servers = struck.fault.kind == FaultKind::FullDisk
                                         ? struck.fault.machines
                                         : servers_of(struck.fault);
            sound &= struck.fault.kind == FaultKind::Partition ? 0 : ~servers;
        }
    }
    return sound;
}

bool FaultLog::has_lost_mount() const
{
    return std::ranges::any_of(struck_, [](const Struck &struck) {
        return (struck.fault.machines & ALL_NODES) != 0 &&
               (cuts_power(struck.fault.kind) || struck.fault.kind == FaultKind::LoseMount);
    });
}

bool FaultLog::cluster_disturbed(Nanos from, Nanos to) const
{
    return std::ranges::any_of(struck_, [=](const Struck &struck) {
        return !is_of_store(struck.fault.kind) && struck.begin <= to &&
               struck.end + RECOVERY >= from;
    });
}

bool FaultLog::store_disturbed(Nanos from, Nanos to) const
{
    return std::ranges::any_of(struck_, [=](const Struck &struck) {
        return is_of_store(struck.fault.kind) && struck.begin <= to &&
               struck.end + RECOVERY >= from;
    });
}

bool FaultLog::may_have_lost_answers() const
{
    return std::ranges::any_of(struck_, [](const Struck &struck) {
        return struck.fault.kind == FaultKind::StoreFaulty ||
               struck.fault.kind == FaultKind::StoreSlow;
    });
}

std::vector<FaultLog::Episode> FaultLog::episodes() const
{
    std::vector<Episode> all;

    for (const Struck &struck : struck_) {
        if (is_of_store(struck.fault.kind)) {
            continue;
        }
        if (all.empty() || struck.begin > all.back().end + RECOVERY) {
            all.push_back({struck.begin, struck.begin, 0, 0});
        }
        Episode &episode = all.back();
        episode.end = std::max(episode.end, std::min(struck.end, world_.now()));
        episode.silent_clients |= silent_clients_of(struck.fault);
        episode.servers |= servers_of(struck.fault);
    }
    return all;
}

bool FaultLog::outage(Nanos since) const
{
    unsigned workers = 0; // of earlier episodes too, which may have left a file with one copy
    const auto refuses_changes = [since](const Struck &struck) {
        return struck.fault.kind == FaultKind::FullDisk && struck.end + RECOVERY >= since;
    };

    if (std::ranges::any_of(struck_, refuses_changes)) {
        return true;
    }
    for (const Episode &episode : episodes()) {
        workers |= episode.servers & ALL_NODES;

        const bool is_tolerated =
            episode.silent_clients == 0 && std::popcount(episode.servers & ALL_MASTERS) <= 1 &&
            ((episode.servers & ALL_NODES) == 0 || std::popcount(workers) <= 1);
        if (!is_tolerated && episode.end - episode.begin >= OUTAGE &&
            episode.end + RECOVERY >= since) {
            return true;
        }
    }
    return false;
}

// One machine's power costs unsynced bytes only if the other copy is missing or away.
bool FaultLog::power_failed_on_all_copies(Nanos first) const
{
    for (const Struck &power : struck_) {
        const unsigned nodes = power.fault.machines & ALL_NODES;

        if (!cuts_power(power.fault.kind) || nodes == 0 || power.begin < first) {
            continue;
        }
        const auto hides_other_copy = [&](const Struck &other) {
            const bool is_partition = other.fault.kind == FaultKind::Partition;

            return other.end + AVOIDANCE >= first &&
                   (is_partition || (servers_of(other.fault) & ALL_NODES & ~nodes) != 0);
        };
        if (std::popcount(nodes) > 1 || std::ranges::any_of(struck_, hides_other_copy)) {
            return true;
        }
    }
    return false;
}

bool FaultLog::may_lose_unsynced(Nanos first, Nanos last) const
{
    // The masters drop the unjournaled changes of a client that stays away with its workers.
    const auto drops_delegation = [=](const Episode &episode) {
        return episode.end - episode.begin >= OUTAGE &&
               std::popcount(episode.servers & ALL_NODES) > 1 && episode.end >= first &&
               episode.begin - RECOVERY <= last;
    };

    return power_failed_on_all_copies(first) || std::ranges::any_of(episodes(), drops_delegation);
}

bool FaultLog::can_lose_machine() const
{
    unsigned workers = 0;

    for (const Struck &struck : struck_) {
        if (struck.fault.kind == FaultKind::LoseMachine ||
            struck.fault.kind == FaultKind::Partition) {
            return false;
        }
        workers |= servers_of(struck.fault) & ALL_NODES;
    }
    return std::popcount(workers) <= 1;
}

} // namespace model
