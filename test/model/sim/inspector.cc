// Finds copies by their bytes, so it knows nothing of the workers' format but that data begins at a page.
#include "inspector.h"

#include <ranges>

#include "disk_tree.h"
#include "network.h"

namespace sim
{

namespace
{

using disk::Inode;

constexpr int64_t LONGEST_HEADER = 8 * disk::PAGE;

struct Copy {
    Inode *file;
    int64_t offset;
};

bool has_at(Inode &file, int64_t offset, std::string_view bytes)
{
    std::string found(bytes.size(), '\0');
    return file.read(found.data(), found.size(), offset) == bytes.size() && found == bytes;
}

void search(Inode &inode, std::string_view bytes, std::vector<Copy> &copies)
{
    for (const auto &[name, child] : inode.entries) {
        search(*child, bytes, copies);
    }
    for (int64_t offset = 0; S_ISREG(inode.mode) && offset < std::min(LONGEST_HEADER, inode.size());
         offset += disk::PAGE) {
        if (has_at(inode, offset, bytes.substr(0, 15)) && has_at(inode, offset, bytes)) {
            copies.push_back({&inode, offset});
        }
    }
}

std::vector<Copy> copies_on(int node, std::string_view bytes)
{
    Inode *directory = machine_at(node).disk->root.get();
    std::vector<Copy> copies;

    for (const auto name : std::views::split(std::string_view(CACHE_DIRECTORY).substr(1), '/')) {
        const auto found = directory->entries.find(std::string_view(name));
        if (found == directory->entries.end()) {
            return copies;
        }
        directory = found->second.get();
    }
    search(*directory, bytes, copies);
    return copies;
}

class DiskInspector : public model::Inspector
{
  public:
    unsigned holders(std::string_view bytes) override
    {
        unsigned nodes = 0;
        for (int node = 0; node < model::NODES; node++) {
            nodes |= copies_on(node, bytes).empty() ? 0 : 1U << node;
        }
        return nodes;
    }

    void damage(int node, std::string_view bytes, model::Damage kind) override
    {
        for (const auto &[file, offset] : copies_on(node, bytes)) {
            const auto place = static_cast<int64_t>(random_below(bytes.size()));
            if (kind == model::Damage::CutShort) {
                file->truncate(offset + place);
            } else {
                file->write(std::string(1, static_cast<char>(~bytes[place])), offset + place);
            }
        }
    }
};

} // namespace

model::Inspector &disk_inspector()
{
    static DiskInspector inspector;
    return inspector;
}

} // namespace sim
