// The file system of one simulated machine, in memory. disk_calls.cc has the C library's side.
#pragma once

#include "file.h"

namespace sim {

// An empty file system that looks like ext4, and is full at that many bytes.
std::shared_ptr<Disk> new_disk(int64_t capacity);

// Creates the file and the directories above it, durably, as an installer would have.
void install_file(Disk &disk, const std::string &path, std::string_view bytes);
void install_directory(Disk &disk, const std::string &path);

// Loses a random part of what was not synced. The machine's processes are dead by then.
void lose_power(Disk &disk);

// What memfd_create(2) opens.
std::shared_ptr<File> new_memory_file();

} // namespace sim
