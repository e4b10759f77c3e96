#include "memory_files.h"

#include <sys/stat.h>

#include <algorithm>

namespace model
{

MemoryFiles::MemoryFiles(Defect its_defect) : defect(its_defect)
{
}

std::shared_ptr<Node> MemoryFiles::create(const std::string &path, uint32_t mode, std::string bytes)
{
    const auto closed =
        S_ISREG(mode) && bytes.empty() ? nullptr : std::make_shared<const std::string>(bytes);

    return names[path] = std::make_shared<Node>(mode, ++numbers_, std::move(bytes), closed);
}

std::shared_ptr<Node> MemoryFiles::find(const std::string &path) const
{
    const auto name = names.find(path);

    return name == names.end() ? nullptr : name->second;
}

std::vector<std::string> MemoryFiles::names_in(const std::string &path) const
{
    std::vector<std::string> all;

    for (const auto &[name, node] : names) {
        if (name.starts_with(path + "/") && name.rfind('/') == path.size()) {
            all.push_back(name.substr(path.size() + 1));
        }
    }
    return all;
}

void MemoryFiles::put(const std::string &key, std::string bytes)
{
    const std::string directory = key.substr(0, key.rfind('/'));
    const std::shared_ptr<Node> former = find(key);

    if (find(directory) == nullptr) {
        create(directory, S_IFDIR | 0777);
    }
    create(key, S_IFREG | 0666, std::move(bytes));
    write_back(key);
    if (defect == Defect::OverwritesOthers && former != nullptr) {
        names[key] = former;
        write_back();
    }
}

void MemoryFiles::remove(const std::string &key)
{
    names.erase(key);
    write_back(key);
}

void MemoryFiles::observe(std::function<void(const BucketChange &)> observer)
{
    observer_ = std::move(observer);
}

void MemoryFiles::write_back(const std::string &foreign_key)
{
    std::map<std::string, Object> wanted;
    const auto change = [&](const std::string &key, const std::optional<Object> &object) {
        if (object) {
            objects_[key] = *object;
        } else {
            objects_.erase(key);
        }
        observer_({key, object, key == foreign_key});
    };
    const auto delete_unwanted = [&] {
        for (const auto &[key, object] : std::map(objects_)) {
            if (!wanted.contains(key) &&
                (defect != Defect::ForgetsDeletes || key.contains(".goosefs"))) {
                change(key, std::nullopt);
            }
        }
    };

    for (const auto &[path, node] : names) {
        if (node->closed != nullptr) {
            wanted[path + (S_ISDIR(node->mode) ? "/" : "")] = {
                node->closed, {{"mode", std::to_string(node->mode)}}};
        } else if (objects_.contains(path)) {
            wanted[path] = objects_[path]; // until the file that replaces it is closed
        }
    }
    if (defect == Defect::DeletesFirst) {
        delete_unwanted();
    }
    for (const auto &[key, object] : wanted) {
        const Object former = objects_.contains(key) ? objects_[key] : Object();

        if (former.bytes == object.bytes && former.metadata == object.metadata) {
            continue;
        }
        // In a swap, the former object is the only copy of a file that has yet to get its new key.
        if (former.bytes != object.bytes && std::ranges::any_of(wanted, [&](const auto &other) {
                return other.second.bytes == former.bytes;
            })) {
            change(key.substr(0, key.find('/')) + "/.goosefs-moved-" + std::to_string(++numbers_),
                   former);
        }
        if (defect == Defect::UploadsHalf) {
            change(key, Object{std::make_shared<const std::string>(*object.bytes, 0,
                                                                   object.bytes->size() / 2),
                               object.metadata});
        }
        change(key, object);
    }
    delete_unwanted();
}

} // namespace model
