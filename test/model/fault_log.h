// The faults of a run so far, and what docs/semantics.md lets each of them cost. Every allowance
// that a check makes for a fault is one of these questions.
#pragma once

#include "world.h"

namespace model
{

constexpr unsigned ALL_NODES = (1U << NODES) - 1;
constexpr unsigned ALL_MASTERS = ((1U << MASTERS) - 1) << NODES;

bool is_of_store(FaultKind kind);

class FaultLog
{
  public:
    explicit FaultLog(const World &world);

    size_t begin(const Fault &fault);
    void end(size_t index);

    [[nodiscard]] size_t count() const;
    [[nodiscard]] std::string describe() const;
    // When the last fault ended: NEVER during one, and -NEVER before the first.
    [[nodiscard]] Nanos calm_since() const;
    [[nodiscard]] bool has_mount(int node) const;

    // The nodes whose worker everyone has been able to reach and write to since then.
    [[nodiscard]] unsigned sound_workers(Nanos since) const;
    // Some node has lost its mount, with the open files of its programs.
    [[nodiscard]] bool has_lost_mount() const;
    // A fault of a process, machine or network lasted into this interval.
    [[nodiscard]] bool cluster_disturbed(Nanos from, Nanos to = NEVER) const;
    [[nodiscard]] bool store_disturbed(Nanos from, Nanos to = NEVER) const;
    // A request may have reached the bucket without its sender learning the result.
    [[nodiscard]] bool may_have_lost_answers() const;
    // A client, a quorum or both copies of a file may have been away for long enough that calls
    // time out, and that writers and locks expire.
    [[nodiscard]] bool outage(Nanos since) const;
    // Changes that were made from `first` to `last`, and not synced, may have been taken back.
    [[nodiscard]] bool may_lose_unsynced(Nanos first, Nanos last = NEVER) const;
    // Every synced file has two copies, so the loss of a disk is within the contract.
    [[nodiscard]] bool can_lose_machine() const;

  private:
    struct Struck {
        Fault fault;
        Nanos begin;
        Nanos end;
    };

    // Faults of the cluster that follow each other too closely for a recovery between them.
    struct Episode {
        Nanos begin;
        Nanos end;
        unsigned silent_clients;
        unsigned servers;
    };

    [[nodiscard]] std::vector<Episode> episodes() const;
    [[nodiscard]] bool power_failed_on_all_copies(Nanos first) const;

    const World &world_;
    std::vector<Struck> struck_;
};

} // namespace model
