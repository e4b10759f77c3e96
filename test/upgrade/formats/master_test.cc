// What masters store.
#include <map>
#include <set>

#include <fcntl.h>
#include <lmdb.h>
#include <zlib.h>

#include "unit/goosefs/master/namespace/change_fixture.h"

extern "C" {
#include "backup.h"
#include "goosefs_backup.pb-c.h"
#include "quorum/members_priv.h"
}

#include "known.h"

namespace formats
{
namespace
{

using namespace gfs_test;

// A line for each field of the message and of those in it, except for `known` and what is in that.
std::set<std::string> Schema(const ProtobufCMessageDescriptor *root,
                             const ProtobufCMessageDescriptor *known = nullptr)
{
    std::set<const ProtobufCMessageDescriptor *> seen = {root, known};
    std::vector<const ProtobufCMessageDescriptor *> todo = {root};
    std::set<std::string> lines;

    while (!todo.empty()) {
        const ProtobufCMessageDescriptor *message = todo.back();

        todo.pop_back();
        for (unsigned i = 0; i < message->n_fields; i++) {
            const ProtobufCFieldDescriptor &field = message->fields[i];
            const auto *inner = static_cast<const ProtobufCMessageDescriptor *>(field.descriptor);
            std::string type = std::to_string(field.type);

            if (field.type == PROTOBUF_C_TYPE_MESSAGE) {
                type = inner->name;
                if (seen.insert(inner).second) {
                    todo.push_back(inner);
                }
            }
            lines.insert(std::string(message->name) + " " + std::to_string(field.id) + " " +
                         field.name + " " + type + " " + std::to_string(field.label) + "\n");
        }
    }
    return lines;
}

std::string Join(const std::set<std::string> &lines)
{
    std::string text;

    for (const std::string &line : lines) {
        text += line;
    }
    return text;
}

using Table = std::map<std::string, std::string>;

// NULL: the names of the tables.
Table ReadTable(MDB_txn *txn, const char *name)
{
    MDB_cursor *cursor = nullptr;
    MDB_dbi dbi = 0;
    MDB_val key;
    MDB_val value;
    Table table;

    EXPECT_EQ(mdb_dbi_open(txn, name, 0, &dbi), 0);
    EXPECT_EQ(mdb_cursor_open(txn, dbi, &cursor), 0);
    while (mdb_cursor_get(cursor, &key, &value, MDB_NEXT) == 0) {
        table[std::string(static_cast<char *>(key.mv_data), key.mv_size)] =
            std::string(static_cast<char *>(value.mv_data), value.mv_size);
    }
    mdb_cursor_close(cursor);
    return table;
}

// The tables of a snapshot's image, which is a copy of the metastore's database.
std::map<std::string, Table> ReadImage(gfsi_master_ns *ns)
{
    const TempDir dir;
    const int fd = open((dir / "data.mdb").c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    std::map<std::string, Table> tables;
    MDB_env *env = nullptr;
    MDB_txn *txn = nullptr;
    uint64_t index = 0;

    EXPECT_EQ(gfsi_master_ns_snapshot(ns, fd, &index, nullptr), 0);
    close(fd);
    mdb_env_create(&env);
    mdb_env_set_maxdbs(env, 64);
    if (mdb_env_open(env, dir.path().c_str(), MDB_RDONLY | MDB_NOLOCK, 0) == 0 &&
        mdb_txn_begin(env, nullptr, MDB_RDONLY, &txn) == 0) {
        for (const auto &[name, unused] : ReadTable(txn, nullptr)) {
            tables[name] = ReadTable(txn, name.c_str());
        }
        mdb_txn_abort(txn);
    }
    mdb_env_close(env);
    return tables;
}

void ExpectKnownTables(const std::map<std::string, Table> &tables)
{
    std::string sample;

    for (const auto &[name, table] : tables) {
        for (const auto &[key, value] : table) {
            sample.append(name).append(" " + std::to_string(key.size()) + " ").append(key);
            sample.append(std::to_string(value.size()) + " ").append(value);
        }
    }
    ExpectKnown("namespace", std::to_string(tables.at("meta").at("state")[0]), sample);
}

class MasterFormats : public testing::Test
{
  protected:
    // Each entry has to have an effect, or the sample would cover less than it seems to.
    uint64_t Apply(const std::string &entry)
    {
        const int64_t result = ns_.Apply(entry);

        EXPECT_GE(result, 0) << "entry " << gfsi_master_ns_applied(ns_.ns);
        return static_cast<uint64_t>(result);
    }

    void ListOrigin()
    {
        Apply(KeyEntry('k'));
        Apply(MountEntry("/web", "http://origin/", "sixteen byte id."));
        Apply(SyncEntry(ns_.Id("/web"), {Dir("dir"), File("file", 7, "v1")}));
        Apply(ChildEntry(ns_.Id("/web"), File("file", 8, "v2")));
        Apply(SettingEntry("key", "value"));
    }

    static std::string Lock(uint64_t id)
    {
        GFS_TEST_ENTRY(lock, LOCK, Lock, {
            lock.inode_id = id;
            lock.client = 3;
            lock.owner = 5;
            lock.pid = 99;
            lock.type = 2;
            lock.start = 10;
            lock.end = 20;
            lock.proof = 1234;
        });
    }

    static std::string SetDates(uint64_t id)
    {
        GFS_TEST_ENTRY(set_attributes, SET_ATTRIBUTES, SetAttributes, {
            set_attributes.inode_id = id;
            set_attributes.set_mtime = set_attributes.set_atime = true;
            set_attributes.mtime_ms = 7100;
            set_attributes.mtime_ns = 11;
            set_attributes.atime_ms = 7200;
            set_attributes.atime_ns = 12;
        });
    }

    void Change()
    {
        Apply(SettingEntry(GFSI_QUOTA, "1000000"));
        Apply(WritableMount("/bucket", "s3://bucket/"));
        const uint64_t root = ns_.Id("/bucket");

        Apply(SyncEntry(
            root, {Exact("kept", 1, "e0"), Exact("moved", 2, "e1"), Exact("removed", 3, "e2")}));
        Apply(Write(Apply(Create(root, "uploaded")), 50, false, true));
        for (const bool done : {false, true}) {
            const gfsi_master_work work = AllWork(ns_.ns, ns_.Path("/bucket").mount).at(0);

            EXPECT_EQ(Apply(Steps(done, {work.inode_id, work.mark, done ? "e3" : ""})), 1U);
        }
        const uint64_t dir = Apply(Create(root, "dir", DIRECTORY_KIND));
        const uint64_t file = Apply(Create(dir, "file"));
        Apply(Write(file, 100, false, true));
        Apply(SetDates(file));
        Apply(HardLink(file, dir, "second name"));
        Apply(Lock(file));
        Apply(Create(dir, "link", LINK_KIND));
        Apply(Create(dir, "fifo", SPECIAL_KIND));
        Apply(SetXattr(ns_.Id("/bucket/kept"), "user.tag", "value"));
        Apply(Rename(root, "moved", dir, "arrived"));
        Apply(Remove(root, "removed"));
    }

    TempDir dir_;
    Namespace ns_{dir_.path(), "journal", "boot"};
};

TEST_F(MasterFormats, JournalIdentity)
{
    gfsi_master_members members = {};
    gfsi_master_identity identity;

    members.n = members.self = 1;
    members.v[0] = {"one:9202", "one:9200"};
    ASSERT_EQ(
        gfsi_master_identity_open(dir_.path().c_str(), "cluster", &members, &identity, nullptr), 0);

    const std::string text = ReadFile(dir_ / "IDENTITY");
    ExpectKnown("journal-identity", NumberAfter(text, "format="), text);
}

// Fields are only added, so their number is the version.
TEST_F(MasterFormats, JournalEntries)
{
    const std::set<std::string> fields = Schema(&goosefs__v1__journal_entry__descriptor);

    ExpectKnown("journal-entries", std::to_string(fields.size()), Join(fields));
}

TEST_F(MasterFormats, MetastoreState)
{
    const std::string text = ReadFile(dir_ / "STATE");

    ExpectKnown("metastore-state", NumberAfter(text, "format="), text);
}

TEST_F(MasterFormats, NamespaceThatWasOnlyRead)
{
    ListOrigin();
    ExpectKnownTables(ReadImage(ns_.ns));
}

TEST_F(MasterFormats, NamespaceThatClientsChanged)
{
    ListOrigin();
    Change();

    const std::map<std::string, Table> tables = ReadImage(ns_.ns);
    for (const auto &[name, table] : tables) {
        EXPECT_FALSE(table.empty()) << "the sample has no record of the table " << name;
    }
    ExpectKnownTables(tables);
}

TEST_F(MasterFormats, Backup)
{
    ListOrigin();
    Change();

    const std::string path = dir_ / "backup.gz";
    const int fd = open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    const int version = gfs_test_backup(ns_.ns, fd);
    close(fd);
    ASSERT_GT(version, 0);

    std::string records(65536, '\0');
    gzFile file = gzopen(path.c_str(), "rb");
    const int len = gzread(file, records.data(), static_cast<unsigned>(records.size()));
    EXPECT_EQ(gzdirect(file), 0);
    gzclose(file);
    ASSERT_GT(len, 0);
    records.resize(static_cast<size_t>(len));
    ExpectKnown("backup", std::to_string(version),
                records + Join(Schema(&goosefs__v1__backup_record__descriptor,
                                      &goosefs__v1__journal_entry__descriptor)));
}

} // namespace
} // namespace formats
