// One actor that uses a directory tree from all nodes in turn, compared with a sequential
// reference after each call and at each change of the bucket.
#pragma once

#include <list>

#include "reference.h"
#include "scenario.h"

namespace model
{

class Tree : public Scenario
{
  public:
    Tree(Run &its_run, const Actor &actor);

    void step(const Step &step) override;
    void quiesce() override;
    void check_mount(int node) override;
    void observe_aside(const BucketChange &change, const std::optional<Object> &previous) override;
    [[nodiscard]] bool has_unconfirmed_bytes(const std::string &path) const override;
    [[nodiscard]] bool may_have_restored_object() const override;

    struct Action {
        Operation operation;
        void (Tree::*perform)(const Step &);
    };
    static const std::vector<Action> &actions();

  private:
    struct Handle {
        std::shared_ptr<Caller> caller;
        int fd = -1;
        InodeId inode = NO_INODE;
        int flags = 0;
        Nanos opened = 0;
        Nanos dirty_since = NEVER;
        Content since_open;
        bool is_outdated = false; // another node has written since the open
        bool is_stale = false;    // another node has removed the file
    };

    // How well an object is explained, from best to worst.
    enum class Match : uint8_t { Finished, Unfinished, Premature, Superseded, None };

    // What an object in the bucket is a copy of.
    struct Stored {
        Match match = Match::None;
        std::set<InodeId> inodes;
        size_t oldest = SIZE_MAX; // of the versions that have its bytes
        size_t newest = 0;
        bool follows_truncation = true;
        Nanos time = 0;
        // Whether write-back must know that it has saved the file here. It is decided when the
        // name leaves the file, because an upload that a rename overtakes is deleted and repeated.
        std::optional<bool> is_confirmed;
        bool was_overtaken =
            false; // it is an edit that has arrived after its file had left the name
    };

    // The state when a persist began.
    struct Promise {
        std::string path;
        int64_t clock;
        Nanos oldest_change;
        std::vector<Entry> entries;
        std::map<InodeId, size_t> versions;
    };

    // tree.cc: operands, and steps that only look.
    [[nodiscard]] std::optional<Entry> choose(uint32_t number, uint32_t type) const;
    [[nodiscard]] Entry choose_place(uint32_t number) const;
    [[nodiscard]] std::optional<Entry> choose_free_place(uint32_t number) const;
    [[nodiscard]] Entry find(const std::string &path) const;
    bool accept(const Caller &caller, int result, InodeId inode = NO_INODE, Nanos opened = NEVER);
    void mismatch(const std::string &name, const std::string &message);
    void check_attributes(int node, const Entry &entry, const Attributes &attributes);
    int check_entry(Caller &caller, const Entry &entry);
    int check_listing(Caller &caller, const Entry &directory);
    int check_all(Caller &caller);
    void stat(const Step &step);
    void list(const Step &step);
    void scan(const Step &step);
    void intrude(const Step &step);

    // tree_names.cc
    void begin_change(int node, const std::vector<Assignment> &assignments);
    bool end_change(const Caller &caller, int result);
    void expect_refusal(const Caller &caller, int result, std::initializer_list<int> errors,
                        const std::string &what);
    bool move(int node, const Entry &from, const Entry &to, unsigned flags);
    bool remove(int node, const Entry &entry);
    bool add_link(int node, const Entry &from, const Entry &to);
    void rename(const Step &step);
    void rename_over(const Step &step);
    void rename_directory(const Step &step);
    void exchange(const Step &step);
    void swap(const Step &step);
    void mkdir(const Step &step);
    void unlink(const Step &step);
    void remove_directory(const Step &step);
    void recreate(const Step &step);
    void link(const Step &step);
    void force_link(const Step &step);
    void symlink(const Step &step);
    void chmod(const Step &step);

    // tree_contents.cc: what calls and faults do to the contents in the reference.
    void age(InodeId id);
    [[nodiscard]] bool has_other_dirty_handle(const Handle &handle) const;
    Content expected(InodeId id, int node);
    void note_change(Handle &handle, const Content &after, bool is_append = false);
    void note_finish(const Handle &handle);
    void note_publication(Handle &handle, bool is_synced);
    void note_failure(Handle &handle);
    void check_bytes(const Content &content, const std::string &bytes, InodeId id,
                     const std::string &what);

    // tree_files.cc
    Handle *open_file(int node, const Entry &entry, int flags, uint32_t mode = 0644);
    bool conclude(Handle &handle, int result);
    bool write_at(Handle &handle, int64_t offset, const Step &step);
    bool write_somewhere(Handle &handle, const Step &step);
    bool cut(Handle &handle, int64_t size);
    bool sync(Handle &handle);
    bool close_file(Handle &handle);
    bool finish(Handle &handle, const Step &step);
    bool write_whole(const Step &step, const Entry &entry);
    void close_handles(InodeId inode);
    int read_file(Caller &caller, const Entry &entry);
    Handle *choose_handle(const Step &step, bool writes);
    void create(const Step &step);
    void overwrite(const Step &step);
    void replace(const Step &step);
    void edit(const Step &step);
    void append(const Step &step);
    void truncate(const Step &step);
    void read(const Step &step);
    void sync_file(const Step &step);
    void sync_mount(const Step &step);
    void hold(const Step &step);
    void write_held(const Step &step);
    void read_held(const Step &step);
    void sync_held(const Step &step);
    void close_held(const Step &step);

    // tree_recovery.cc
    [[nodiscard]] bool may_lose(const Change &change) const;
    [[nodiscard]] bool is_uncertain() const;
    void note_call_in_doubt(const Caller &caller);
    void prepare_step();
    Image await_stable_names();
    void recover();
    [[nodiscard]] std::vector<int> allowed_values(const Slot &slot, int present) const;
    std::map<Slot, InodeId> identify_names(const Image &image);
    void check_survivors(const std::map<Slot, InodeId> &observed);
    void remove_lost_file(const std::string &path);

    // tree_origin.cc
    void check_change(const BucketChange &change, const std::optional<Object> &previous) override;
    void check_return(const BucketChange &change, const std::optional<Object> &previous);
    void check_object(const BucketChange &change, const std::optional<Object> &previous);
    [[nodiscard]] Match judge(const Version &version, InodeId id) const;
    Stored identify(const std::string &key, const Object &object);
    void check_put(const std::string &key, const Object &object, const Stored &stored,
                   const std::optional<Stored> &before);
    [[nodiscard]] bool goes_back(const std::string &key, const Stored &stored,
                                 const Stored &before) const;
    void check_removal(const BucketChange &change, const Stored &before, const Object &previous);
    void note_vacated(const std::vector<Entry> &before);
    [[nodiscard]] bool bucket_has(InodeId id, size_t version) const;
    void check_promise(const Promise &promise, bool is_unchanged);
    void check_saved(const Promise &promise, const Entry &entry, bool is_unchanged);
    void run_persist(const std::string &path, bool in_background);
    void persist(const Step &step);
    void persist_in_background(const Step &step);
    void status(const Step &step);
    void free_cache(const Step &step);

    Reference reference_;
    std::list<Handle> handles_;
    std::map<std::string, Stored> stored_;
    std::map<std::string, int64_t> changed_at_; // the clock when a path last lost its inode
    std::map<std::string, int64_t>
        vacated_at_; // the same, unless another file took it in that step
    std::map<std::string, std::pair<Object, int64_t>> deleted_; // with the clock at that time
    std::set<std::string> exchanged_;
    std::set<std::string> ever_stored_;
    int background_persists_ = 0;
    int temporary_names_ = 0;
};

} // namespace model
