// The files of copies.h, and its checks.
#include "copies.h"

#include <fcntl.h>

#include <algorithm>
#include <bit>
#include <utility>

namespace model
{

bool Copies::is_saved(const File &file) const
{
    const auto object = run.bucket.find(file.path);
    return object != run.bucket.end() && object->second.bytes->starts_with(file.bytes);
}

// Prefers the latest file, so that several faults in a row meet the same one.
Copies::File *Copies::choose(const Step &step, bool is_open)
{
    std::vector<File *> candidates;
    for (File &file : files_) {
        if (file.is_followed && !is_saved(file) && (!is_open || file.writer)) {
            candidates.insert(candidates.begin(), &file);
        }
    }
    return candidates.empty()
               ? nullptr
               : candidates[step.subject % 4 == 3 ? step.subject % candidates.size() : 0];
}

void Copies::report_loss(const File &file, const std::string &name, const std::string &message)
{
    const bool is_known =
        file.closed == NEVER && file.has_met_new_leader && run.faults.may_lose_unsynced(0);
    fail(is_known ? "durable.new-leader-cuts-open-file" : name, text(file.path, ": ", message));
}

void Copies::look()
{
    for (File &file : files_) {
        if (is_harmed_ || !file.is_followed || file.bytes.empty() || is_saved(file)) {
            continue;
        }
        const unsigned before = std::exchange(file.holders, inspector_.holders(file.bytes));
        file.has_had_spare_copy |= (before | file.holders) == ALL_NODES;
        if (file.holders != before) {
            record(text(file.path, " has copies on ", machine_list(file.holders)));
        }
        if (file.holders == 0 && before != 0 && (file.closed != NEVER || file.unharmed != 0)) {
            report_loss(file, "durable.last-copy-deleted", "a worker has deleted its last copy");
        }
        // Damage shows only when something reads the copy.
        if (std::popcount(file.holders) == 1 && !file.was_damaged &&
            file.closed < now() - REPAIRED && !run.faults.cluster_disturbed(now() - REPAIRED)) {
            fail("durable.one-copy-stays",
                 text(file.path, " is not saved, and keeps one copy beside three sound workers"));
        }
    }
}

void Copies::look_after_harm(unsigned nodes)
{
    for (File &file : files_) {
        if (file.is_followed && !file.bytes.empty() && !is_saved(file)) {
            file.holders = inspector_.holders(file.bytes);
            file.unharmed &= file.holders & ~nodes;
            file.is_followed = file.holders != 0;
        }
    }
}

// Looks at the disks at intervals, and keeps the files from the origin while the steps last.
void Copies::watch()
{
    constexpr FaultKind OBSTACLES[] = {
        FaultKind::StoreAway,   FaultKind::StoreAway, FaultKind::StoreSlow,   FaultKind::StoreAway,
        FaultKind::StoreFaulty, FaultKind::StoreAway, FaultKind::StoreRefuses};
    const Fault obstacle = {OBSTACLES[run.plan.seed % std::size(OBSTACLES)], 0, 62 * SECOND};

    if (std::exchange(is_watching_, true)) {
        return;
    }
    run.world.spawn([this, obstacle] {
        for (int round = 0; is_watching_ && is_checked(); round++) {
            if (round % 30 == 0 && write_type != "MUST_CACHE") {
                run.world.spawn([this, obstacle] { run.strike(obstacle); });
            }
            look();
            for (File &file : files_) {
                if (round % 3 == 0 && file.was_damaged && std::popcount(file.holders) == 1 &&
                    !is_saved(file)) {
                    run.world.spawn([this, &file] { check_status(file); });
                }
            }
            run.world.sleep(2 * SECOND);
        }
    });
}

void Copies::create(const Step &step)
{
    if (files_.size() >= MOST_FILES) {
        return;
    }
    // In a new directory, the upload also waits for that directory.
    const std::string directory = step.variant % 2 == 0 ? root : text(root, "/d", files_.size());
    File &file = files_.emplace_back(text(directory, "/f", files_.size()), run.new_write());

    file.writer = caller(step.node);
    if (directory == root || file.writer->mkdir(directory) == 0) {
        file.fd = file.writer->open(file.path, O_WRONLY | O_CREAT | O_EXCL);
    }
    // The name is made durable, so that only the bytes are in question.
    file.is_followed = file.fd >= 0 && file.writer->sync_directory(directory) == 0;
    append(file, step);
    if (step.variant % 3 == 0) {
        sync(file);
    }
    if (step.operation == "create") {
        close(file);
    }
}

void Copies::append(File &file, const Step &step)
{
    const int64_t size = std::ssize(file.bytes);
    const std::string more = pattern(file.write, size, 64 + step.size % 30000);
    const size_t faults = run.faults.count();

    file.is_followed = file.is_followed &&
                       file.writer->write(file.fd, size, more, text("write ", file.write)) == 0;
    if (!file.is_followed) {
        return;
    }
    // The client gathers small writes for a moment.
    run.world.sleep(200 * MILLISECOND);
    file.bytes += more;
    file.holders = inspector_.holders(file.bytes);
    file.unharmed = faults == run.faults.count() ? file.holders : 0;
}

void Copies::sync(File &file)
{
    const Nanos begin = now();
    file.is_followed = file.is_followed && file.writer->fsync(file.fd) == 0;
    look();

    const unsigned sound = run.faults.sound_workers(begin - REJOINED);
    if (file.is_followed && !is_saved(file) && !file.was_damaged &&
        std::popcount(file.holders) < std::min(2, std::popcount(sound))) {
        fail("durable.fsync-with-one-copy",
             text("fsync leaves ", file.path, " on ", machine_list(file.holders),
                  ", although the workers ", machine_list(sound), " are sound"));
    }
}

void Copies::close(File &file)
{
    const auto writer = std::exchange(file.writer, nullptr);
    if (file.fd < 0 || !writer->is_alive()) {
        return;
    }
    if (writer->close(file.fd) == 0) {
        look();
        file.closed = now();
        file.was_closed_without_copy =
            (file.holders & ~run.faults.sound_workers(now() - REJOINED)) != 0;
    } else {
        file.is_followed = false;
    }
}

void Copies::check_status(File &file)
{
    const Nanos begin = now();
    const CommandResult result =
        run.command({"fs", "stat", "/data/" + file.path}, 20 * SECOND, this);

    look();
    const unsigned good = file.unharmed & file.holders & run.faults.sound_workers(begin - REJOINED);
    // The file may wait for another one that is lost.
    const bool is_called_lost =
        result.output.contains("is lost") && !result.output.contains("it waits for");
    if (good != 0 && file.closed < begin && (result.output.contains("LOST") || is_called_lost)) {
        fail(file.was_closed_without_copy ? "durable.spare-copy-not-taken-back"
                                          : "status.intact-file-lost",
             text(file.path, " is whole on ", machine_list(good), ", but:\n", result.output));
    }
}

void Copies::step(const Step &step)
{
    static const std::map<std::string, FaultKind> FAULTS = {
        {"kill", FaultKind::KillServer},          {"freeze", FaultKind::FreezeServer},
        {"partition", FaultKind::Partition},      {"power-failure", FaultKind::PowerFailure},
        {"lose-machine", FaultKind::LoseMachine}, {"lose-mount", FaultKind::LoseMount}};
    const std::string &operation = step.operation;

    watch();
    if (FAULTS.contains(operation)) {
        strike(step, FAULTS.at(operation));
        probe(step);
    } else if (operation == "create" || operation == "hold") {
        create(step);
    } else if (operation == "damage") {
        damage(step);
    } else if (operation == "wait") {
        run.world.sleep(step.variant % 4 == 0 ? REPAIRED + MINUTE : step.target * MILLISECOND);
    } else if (operation == "heal") {
        heal();
    } else if (File *file = choose(step, operation != "status"); file == nullptr) {
        create(step);
    } else if (operation == "status") {
        check_status(*file);
    } else if (operation == "close" || !file->writer->is_alive()) {
        close(*file);
    } else if (operation == "append") {
        append(*file, step);
    } else {
        sync(*file);
    }
}

void Copies::check_change(const BucketChange &change, const std::optional<Object> &)
{
    const auto file = std::ranges::find(files_, change.key, &File::path);
    if (file == files_.end() || !change.object || file->closed == NEVER ||
        *change.object->bytes == file->bytes) {
        return;
    }
    if (!file->bytes.starts_with(*change.object->bytes) &&
        (file->is_followed || file->was_damaged)) {
        fail("origin.damage-uploaded",
             text("the object ", file->path, " has bytes that no program wrote"));
    }
}

void Copies::quiesce()
{
    std::vector<std::string> paths;
    for (File &file : files_) {
        if (file.writer) {
            close(file);
        }
    }
    run.world.sleep(2 * MINUTE); // the masters close the files of dead writers
    look();
    is_watching_ = false;

    Image image;
    insist(0, [&](Caller &program) { return take_image(program, root, false, image); });
    for (const File &file : files_) {
        if (image.contains(file.path)) {
            paths.push_back(file.path);
        }
    }
    await_fates(paths, [this](const std::string &path) {
        insist(0, [&](Caller &program) { return program.remove_tree(path); });
    });
}

void Copies::check_mount(int node)
{
    for (const File &file : files_) {
        if (!file.is_followed || (file.closed == NEVER ? file.unharmed : file.holders) == 0) {
            continue;
        }
        std::string bytes;
        const int result = caller(node)->read_file(file.path, bytes);
        if (result < 0 || bytes != file.bytes) {
            const char *name = file.has_had_spare_copy ? "durable.spare-copy-not-taken-back"
                                                       : "durable.file-lost-beside-copy";
            report_loss(file, file.closed == NEVER ? "durable.open-file-cut-beside-copy" : name,
                        text("it was whole on ", machine_list(file.holders), " with ",
                             file.bytes.size(), " bytes, but a read gives ",
                             result < 0 ? result_name(result) : text(bytes.size(), " bytes")));
        }
    }
}

ScenarioKind copies_scenario()
{
    return {"copies",
            1,
            80,
            {{"create", 4, true},
             {"hold", 4},
             {"append", 3},
             {"sync", 3},
             {"close", 1},
             {"status", 3, true},
             {"wait", 3, true},
             {"heal", 1},
             {"kill", 3},
             {"freeze", 1},
             {"partition", 2},
             {"power-failure", 3},
             {"lose-machine", 1},
             {"lose-mount", 1},
             {"damage", 2}},
            create_scenario<Copies>,
            0,
            0,
            true};
}

} // namespace model
