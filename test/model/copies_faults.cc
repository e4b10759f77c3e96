// The steps of copies.h that strike, and their aim.
#include <bit>

#include "copies.h"

namespace model
{

// Its length is then ahead of the journal and of the workers' reports.
Copies::File *Copies::grow_open_file(const Step &step)
{
    File *file = choose(step, true);
    if (file == nullptr || !file->writer->is_alive()) {
        Step opening = step;
        opening.operation = "hold";
        create(opening);
        run.world.sleep(step.subject * 3 * MILLISECOND);
        file = choose(step, true);
    }
    if (file != nullptr) {
        append(*file, step);
    }
    return file;
}

void Copies::strike(const Step &step, FaultKind kind)
{
    const File *file = step.size % 2 == 0 ? grow_open_file(step) : choose(step, false);
    const unsigned holders =
        file != nullptr && file->holders != 0 ? file->holders : 1U << step.node;
    const unsigned first = step.node % 2 == 0 ? holders & -holders : std::bit_floor(holders);
    const unsigned writer =
        1U << (file != nullptr && file->writer ? file->writer->node : step.node);
    const unsigned leader = 1U << std::max(run.world.leader(), NODES);
    const unsigned aims[] = {first,
                             first,
                             first,
                             holders,
                             holders | writer,
                             first | writer,
                             writer,
                             leader,
                             1U << step.node,
                             ALL_NODES & ~holders,
                             ALL_NODES & ~first,
                             ALL_MASTERS};
    const Nanos durations[] = {SECOND, 8 * SECOND, 45 * SECOND, 2 * MINUTE, LONGEST_ABSENCE};
    Fault fault = {kind, aims[step.target % std::size(aims)],
                   durations[step.variant % std::size(durations)]};

    fault.duration -= fault.duration * (step.variant / 10 % 50) / 100;
    if (kind == FaultKind::LoseMachine || kind == FaultKind::LoseMount) {
        fault.machines = kind == FaultKind::LoseMachine ? first : writer;
    }
    begin(fault, step);
}

void Copies::begin(Fault fault, const Step &step)
{
    // Machines that return together are judged in any order.
    if (step.size % 3 == 0 && last_fault_ends_ > now() + SECOND) {
        fault.duration = last_fault_ends_ - now() - SECOND + step.target * 20 * MICROSECOND;
    }
    last_fault_ends_ = std::max(last_fault_ends_, now() + fault.duration);
    run.world.spawn([this, fault] {
        look();
        is_harmed_ = true;
        run.strike(fault);
    });
    while (!is_harmed_) {
        run.world.sleep(0);
    }
    look_after_harm(cuts_power(fault.kind) ? fault.machines : 0);
    is_harmed_ = false;
    for (File &file : files_) {
        file.has_met_new_leader |= (fault.machines & ALL_MASTERS) != 0;
        // A close in a delegated directory reaches the journal a moment later.
        if (cuts_power(fault.kind) && file.closed > now() - 2 * SECOND) {
            file.closed = NEVER;
        }
    }
}

// One copy of a closed file, or all whose workers run.
void Copies::damage(const Step &step)
{
    File *file = choose(step, false);
    if (file == nullptr || file->closed == NEVER) {
        return;
    }

    look();
    const unsigned running = file->holders & run.faults.sound_workers(now());
    const unsigned nodes = step.target % 2 == 0 ? running
                           : step.node % 2 == 0 ? running & -running
                                                : std::bit_floor(running);
    record(text("the copies of ", file->path, " on ", machine_list(nodes), " are damaged"));
    for (int node = 0; node < NODES; node++) {
        if ((nodes >> node & 1) != 0) {
            inspector_.damage(node, file->bytes,
                              step.variant % 2 == 0 ? Damage::FlipByte : Damage::CutShort);
            file->was_damaged = true;
        }
    }
    look_after_harm(0);
    // Files lose their ends in a repair of the file system, and so only beside a restart.
    if (step.variant % 2 != 0 && nodes != 0) {
        begin({FaultKind::KillServer, nodes, step.target * 100 * MICROSECOND}, step);
    }
}

void Copies::heal()
{
    run.world.sleep(std::max<Nanos>(0, last_fault_ends_ + REJOINED + SECOND - now()));
}

// The moment after a fault, before anyone has noticed it, is the most telling.
void Copies::probe(const Step &step)
{
    const uint32_t choice = step.target / 100 % 8;
    File *open = choose(step, true);
    File *any = choose(step, false);

    if (choice < 2 && open != nullptr) {
        append(*open, step);
        sync(*open);
    } else if (choice < 4 && any != nullptr) {
        check_status(*any);
    } else if (choice == 4) {
        run.world.sleep(std::min(REJOINED, (last_fault_ends_ - now()) / 2));
        create(step);
    } else if (choice == 5) {
        // Long enough for a repair, while the fault lasts.
        run.world.sleep(std::max<Nanos>(0, last_fault_ends_ - now()) * 3 / 4);
        damage(step);
    }
    if (step.target / 1000 % 3 == 0) {
        heal();
    }
}

} // namespace model
