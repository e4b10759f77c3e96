// A file system in memory that all nodes share, and that writes each change to its bucket at once.
// Without a defect it keeps the contract, so the model must find nothing in it.
#pragma once

#include <list>

#include "../world.h"

namespace model
{

enum class Defect : uint8_t {
    None,
    StaleRead,        // node 2 reads the version before the last
    LocksOfOneNode,   // a lock does not keep other nodes out
    LosesSyncedBytes, // a power failure halves every file
    DeletesFirst,     // a rename deletes the old object before it writes the new one
    ForgetsDeletes,   // objects stay in the bucket
    UploadsHalf,      // an object has half of its file for a moment
    OverwritesOthers, // the other tool's put is replaced by the file that the mount has
    IgnoresModes,
    RepeatsAppends,
    IgnoresExclusive, // symlink() replaces an existing name
};

struct Node {
    uint32_t mode = 0;
    uint64_t number = 0;
    std::string bytes;
    std::shared_ptr<const std::string> closed; // what the bucket gets
    std::shared_ptr<const std::string> closed_before;
};

struct Lock {
    const void *owner; // the open file
    int node;
    const Node *file;
    int64_t start; // -1 for flock
    bool is_exclusive;
};

class MemoryFiles : public Bucket
{
  public:
    explicit MemoryFiles(Defect its_defect);

    void put(const std::string &key, std::string bytes) override;
    void remove(const std::string &key) override;
    void observe(std::function<void(const BucketChange &)> observer) override;

    std::shared_ptr<Node> create(const std::string &path, uint32_t mode, std::string bytes = "");
    [[nodiscard]] std::shared_ptr<Node> find(const std::string &path) const;
    [[nodiscard]] std::vector<std::string> names_in(const std::string &path) const;
    // Makes the bucket equal to the names. `foreign_key` is the other tool's change.
    void write_back(const std::string &foreign_key = "");

    const Defect defect;
    std::map<std::string, std::shared_ptr<Node>> names;
    std::list<Lock> locks;

  private:
    std::map<std::string, Object> objects_;
    std::function<void(const BucketChange &)> observer_;
    uint64_t numbers_ = 0;
};

// It dies when `*boot` changes.
std::unique_ptr<Program> new_memory_program(World &world, MemoryFiles &files, int node,
                                            uint32_t uid, const int *boot);

} // namespace model
