// A blob service in memory, with either kind of marker, short pages, and answers that get lost.
#ifndef GFS_TEST_UFS_MEMORY_SERVICE_H
#define GFS_TEST_UFS_MEMORY_SERVICE_H

#include <cstring>
#include <functional>
#include <map>
#include <string>

#include <jansson.h>

extern "C" {
#include "blob/service.h"
}

struct MemoryBlob {
    std::string bytes;
    std::string version;
    std::map<std::string, std::string> metadata;
    std::string type;
    bool directory = false;
};

class MemoryService : public gfsi_blob_mount
{
  public:
    enum class Fault {
        kNone,
        kRefused,  // the request is not carried out
        kLost,     // it is, and its answer is lost for good
        kRepeated, // it is, and the answer is that of its repeat
        kGarbled,  // it is, and its answer confirms nothing
        kIgnored,  // it is not, and its answer confirms nothing
    };

    explicit MemoryService(const char *marker_end) : gfsi_blob_mount()
    {
        table_.marker_end = marker_end;
        table_.limits.put_max = table_.limits.part_max = 100;
        table_.limits.parts_max = 10;
        table_.key_max = 64;
        AddReads();
        AddWrites();
        AddUploads();
        service = &table_;
        gfs_ufs_limits_init(&limits);
        snprintf(display, sizeof(display), "memory://b/");
        snprintf(prefix, sizeof(prefix), "p/");
    }

    void Store(const std::string &key, MemoryBlob blob)
    {
        blob.version = std::to_string(++clock_);
        blobs[key] = std::move(blob);
    }

    std::map<std::string, MemoryBlob> blobs;
    std::map<std::string, std::string> parts;
    size_t page_size = 2;
    bool copies = true;
    size_t copied_max = std::string::npos; // bytes that a copy keeps
    std::function<void()> after_make;      // another writer, once an object has been made
    bool pages_end = true;
    int changes = 0; // requests that change something
    int faulty = -1; // of these
    Fault fault = Fault::kNone;

  private:
    static MemoryService &Of(gfsi_blob_mount *mount)
    {
        return *static_cast<MemoryService *>(mount);
    }

    static gfsi_blob_object ObjectOf(const MemoryBlob &blob)
    {
        gfsi_blob_object object = {};

        object.size = blob.bytes.size();
        object.directory = blob.directory;
        snprintf(object.version, sizeof(object.version), "%s", blob.version.c_str());
        object.attributes.metadata = json_object();
        object.attributes.content_type = json_string(blob.type.c_str());
        for (const auto &[name, value] : blob.metadata) {
            json_object_set_new(object.attributes.metadata, name.c_str(),
                                json_string(value.c_str()));
        }
        return object;
    }

    static std::map<std::string, std::string> MapOf(json_t *metadata)
    {
        std::map<std::string, std::string> map;

        for (void *at = json_object_iter(metadata); at != nullptr;
             at = json_object_iter_next(metadata, at)) {
            map[json_object_iter_key(at)] = json_string_value(json_object_iter_value(at));
        }
        return map;
    }

    static std::string BytesOf(const gfs_ufs_source *source)
    {
        std::string bytes(source->length, '\0');

        return source->read(source->arg, 0, bytes.data(), bytes.size(), nullptr) == 0 ? bytes : "";
    }

    bool Holds(const char *key, const char *version) const
    {
        const auto found = blobs.find(key);

        return version == nullptr || (found == blobs.end() ? "" : found->second.version) == version;
    }

    int Change(const std::function<int()> &request)
    {
        switch (changes++ == faulty ? fault : Fault::kNone) {
        case Fault::kRefused: return GFS_EUNAVAIL;
        case Fault::kLost: request(); return GFS_EUNAVAIL;
        case Fault::kRepeated: request(); break;
        case Fault::kGarbled: request(); return GFS_EPROTO;
        case Fault::kIgnored: return GFS_EPROTO;
        case Fault::kNone: break;
        }
        return request();
    }

    int Make(const gfsi_blob_target *target, const std::string &bytes, char *version_out)
    {
        const char *type = json_string_value(target->attributes.content_type);

        if (!Holds(target->key, target->replaces)) {
            return GFS_ECHANGED;
        }
        Store(target->key,
              {bytes, "", MapOf(target->attributes.metadata), type != nullptr ? type : "",
               target->directory && *table_.marker_end == '\0'});
        snprintf(version_out, GFS_UFS_VERSION_MAX, "%d", clock_);
        if (after_make) {
            after_make();
        }
        return 0;
    }

    int List(gfsi_blob_page *page, gfs_err *err)
    {
        const std::string start = page->prefix;
        std::string last = page->token;
        int rc = 0;

        page->token[0] = '\0';
        for (auto at = blobs.lower_bound(start); rc == 0 && at != blobs.end(); ++at) {
            const size_t slash = at->first.find('/', start.size());
            const std::string key =
                at->first.substr(0, slash == std::string::npos ? slash : slash + 1);

            if (key.compare(0, start.size(), start) != 0 || (pages_end && key <= last)) {
                continue;
            }
            if (page->count >= page_size) {
                snprintf(page->token, sizeof(page->token), "%s", last.c_str());
                break;
            }

            gfsi_blob_object object = key == at->first ? ObjectOf(at->second) : gfsi_blob_object{};

            rc = gfsi_blob_page_add(page, key.c_str(), key == at->first ? &object : nullptr, err);
            last = key;
        }
        return rc;
    }

    void AddReads()
    {
        table_.look = [](gfsi_blob_mount *m, const char *key, gfsi_blob_object *out, gfs_err *) {
            if (Of(m).blobs.count(key) == 0) {
                return int{GFS_ENOENT};
            }
            *out = ObjectOf(Of(m).blobs.at(key));
            return 0;
        };
        table_.list = [](gfsi_blob_mount *m, gfsi_blob_page *page, gfs_err *err) {
            return Of(m).List(page, err);
        };
        table_.read = [](gfsi_blob_mount *m, const char *key, const gfs_ufs_range *range,
                         char *buffer, char *, gfs_err *) {
            if (Of(m).blobs.count(key) == 0 || !Of(m).Holds(key, range->version)) {
                return int{GFS_ECHANGED};
            }
            Of(m).blobs.at(key).bytes.copy(buffer, range->length, range->offset);
            return 0;
        };
    }

    void AddWrites()
    {
        table_.put = [](gfsi_blob_mount *m, const gfsi_blob_target *target,
                        const gfs_ufs_source *source, char *version, gfs_err *) {
            return Of(m).Change([&] { return Of(m).Make(target, BytesOf(source), version); });
        };
        table_.copy = [](gfsi_blob_mount *m, const char *from, const gfsi_blob_object *source,
                         const gfsi_blob_target *target, char *version, gfs_err *) {
            return !Of(m).copies ? int{GFS_EUNSUPPORTED} : Of(m).Change([&] {
                return Of(m).Holds(from, source->version)
                           ? Of(m).Make(target,
                                        Of(m).blobs.at(from).bytes.substr(0, Of(m).copied_max),
                                        version)
                           : int{GFS_ECHANGED};
            });
        };
        table_.set_metadata = [](gfsi_blob_mount *m, const char *key, const gfsi_blob_object *,
                                 json_t *metadata, char *, gfs_err *) {
            return Of(m).Change([&] {
                Of(m).blobs.at(key).metadata = MapOf(metadata);
                return 0;
            });
        };
        table_.remove = [](gfsi_blob_mount *m, const char *key, const char *version, gfs_err *) {
            return Of(m).Change([&] {
                return !Of(m).Holds(key, version)    ? int{GFS_ECHANGED}
                       : Of(m).blobs.erase(key) == 0 ? int{GFS_ENOENT}
                                                     : 0;
            });
        };
    }

    int Complete(const gfsi_blob_target *target, const std::string &upload,
                 const gfs_ufs_part *list, size_t count, char *version)
    {
        std::string bytes;

        for (size_t i = 0; i < count; i++) {
            const auto part = parts.find(upload + std::to_string(list[i].number));

            if (part == parts.end()) {
                return GFS_EABORTED;
            }
            bytes += part->second;
        }
        return Make(target, bytes, version);
    }

    void AddUploads()
    {
        table_.put_part = [](gfsi_blob_mount *m, const char *, const char *upload, uint32_t number,
                             const gfs_ufs_source *source, gfs_ufs_part *, gfs_err *) {
            Of(m).parts[upload + std::to_string(number)] = BytesOf(source);
            return 0;
        };
        table_.list_parts = [](gfsi_blob_mount *, const char *, const char *, gfs_ufs_part **out,
                               size_t *count, gfs_err *) {
            *out = nullptr;
            *count = 0;
            return 0;
        };
        table_.complete = [](gfsi_blob_mount *m, const gfsi_blob_target *target, const char *upload,
                             const gfs_ufs_part *list, size_t count, char *version, gfs_err *) {
            return Of(m).Change(
                [&] { return Of(m).Complete(target, upload, list, count, version); });
        };
        table_.drop_parts = [](gfsi_blob_mount *m, const char *, const char *, gfs_err *) {
            Of(m).parts.clear();
            return 0;
        };
    }

    gfsi_blob_service table_ = {};
    int clock_ = 0;
};

#endif
