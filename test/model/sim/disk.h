// The file system of one simulated machine, in memory. disk_calls.cc has the C library's side.
#pragma once

#include "file.h"

namespace sim
{

// An empty file system that looks like ext4, and is full at that many bytes.
std::shared_ptr<Disk> new_disk(int64_t capacity);

// Creates the file and the directories above it, durably, as an installer would have.
void install_file(Disk &disk, const std::string &path, std::string_view bytes);
void install_directory(Disk &disk, const std::string &path);

// Loses a random part of what was not synced. The machine's processes are dead by then.
void lose_power(Disk &disk);

// While a disk is full, no file gets a new page, and no directory is made.
void set_full(Disk &disk, bool is_full);
// Syncs that begin before that time wait for it.
void hang_until(Disk &disk, Nanos time);

// What memfd_create(2) opens.
std::shared_ptr<File> new_memory_file();
// For a holder of such a file that is no process. The bytes never move.
void resize_memory_file(File &file, int64_t size);
char *memory_file_bytes(File &file);

// The name of a Unix socket on the current process's disk, for bind(2) and connect(2). Both return
// an inode number, which the disk never uses again, or -errno.
int64_t create_socket_file(const char *path);
int64_t find_socket_file(const char *path);

} // namespace sim
