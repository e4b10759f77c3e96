// What workers store.
#include <set>

#include "unit/goosefs/worker/store_fixture.h"

extern "C" {
#include "server/ticket_keys.h"
#include "spill/log.h"
#include "store/written.h"
#include "store/written_record.h"
}

#include "known.h"

namespace formats
{
namespace
{

// A directory with an extent, a pack and a written file.
class WorkerFormats : public Store
{
  protected:
    void SetUp() override
    {
        gfs_write_ticket ticket = {};
        gfsi_worker_written_file *file = nullptr;

        Store::SetUp();
        config_.small_max = kBlock;
        config_.pack_size = kExtent;
        Open();
        ASSERT_EQ(Read(0x11, kExtent, 0, 10), Expected(0, 10));
        ASSERT_EQ(Read(0x12, 100, 0, 100), Expected(0, 100));

        ticket.inode_id = 0x13;
        ticket.file_id = 0x14;
        ticket.session = 5;
        ticket.length_max = 1000;
        ticket.mount_id = 6;
        ticket.path = "dir/new";
        ASSERT_EQ(
            gfsi_worker_written_get(gfsi_worker_store_written(store_), &ticket, true, &file, &err_),
            0);
        EXPECT_EQ(gfsi_worker_written_write(file, &ticket, 0, "bytes", 5, &err_), 0);
        EXPECT_EQ(gfsi_worker_written_end(file, &ticket, &err_), 0);
        gfsi_worker_written_unref(file);
        Close();
    }

    // Of all files, relative to the worker's directory.
    std::set<std::string> Names() const
    {
        std::set<std::string> names;

        for (const auto &entry : std::filesystem::recursive_directory_iterator(folder_)) {
            if (entry.is_regular_file()) {
                names.insert(entry.path().string().substr(folder_.size()));
            }
        }
        return names;
    }

    // The content of all files whose names begin with `prefix`.
    std::string Contents(const std::string &prefix) const
    {
        std::string bytes;

        for (const std::string &name : Names()) {
            bytes += name.rfind(prefix, 0) == 0 ? ReadFile(folder_ + name) : "";
        }
        return bytes;
    }

    void WriteTicketKeys() const
    {
        uint8_t bytes[sizeof(gfs_ticket_key::key)] = {1, 2, 3};
        Goosefs__V1__TicketKey key = GOOSEFS__V1__TICKET_KEY__INIT;
        Goosefs__V1__TicketKey *keys[] = {&key};
        Goosefs__V1__WorkerHeartbeatResponse response =
            GOOSEFS__V1__WORKER_HEARTBEAT_RESPONSE__INIT;
        gfsi_worker_tickets *tickets = gfsi_worker_tickets_new((folder_ + "ticket_keys").c_str());

        key.number = 26;
        key.key = {sizeof(bytes), bytes};
        response.ticket_keys = keys;
        response.n_ticket_keys = 1;
        gfsi_worker_tickets_take(tickets, &response);
        gfsi_worker_tickets_free(tickets);
    }

    void ExpectKnownDirectory(const std::string &version) const
    {
        WriteTicketKeys();

        const std::string format = ReadFile(folder_ + "FORMAT");
        std::string sample =
            format + ReadFile(folder_ + "ticket_keys") + ReadFile(folder_ + "boot_id");

        for (const std::string &name : Names()) {
            sample += name + "\n";
        }
        EXPECT_EQ(NumberAfter(format, "data "), version);
        ExpectKnown("worker-directory", version, sample + Contents("extents/"));
    }

    const std::string folder_ = dir_ + "/hdd/goosefsworker/";
};

TEST_F(WorkerFormats, Directory)
{
    ExpectKnownDirectory("1");
}

TEST_F(WorkerFormats, DirectoryWithAnOrphan)
{
    Open();
    gfsi_worker_written_flag(gfsi_worker_store_written(store_), {0x14, 0x13}, GFS_LABEL_ORPHAN);
    Close();
    ExpectKnownDirectory("2");

    // All but written/ may be deleted, which must not let an earlier release in.
    Open();
    Close();
    std::filesystem::remove(folder_ + "FORMAT");
    Open();
    Close();
    ExpectKnownDirectory("2");
}

TEST_F(WorkerFormats, IndexRecord)
{
    const uint8_t blocks[] = {GFSI_BLOCK_VALID, GFSI_BLOCK_EMPTY, GFSI_BLOCK_UNCHECKED};
    const uint32_t crcs[] = {11, 12, 13};
    const gfsi_worker_record record = {1, 2,    3, 4,      5,       6,         7,
                                       8, true, 3, blocks, nullptr, "version", false};
    unsigned char key[GFSI_INDEX_KEY_LEN];
    gfs_buf bytes;

    gfs_buf_init(&bytes, 4096);
    gfsi_worker_record_key(1, 2, 3, key);
    EXPECT_EQ(gfsi_worker_record_encode(&bytes, &record, crcs), 0);
    const std::string value(gfs_buf_str(&bytes), bytes.len);
    gfs_buf_fini(&bytes);
    ExpectKnown("cache-index", value.substr(0, 4), std::string(key, key + sizeof(key)) + value);
}

TEST_F(WorkerFormats, Pack)
{
    const std::string bytes = Contents("packs/");

    ASSERT_GT(bytes.size(), 100U); // the file's bytes, then its record
    ExpectKnown("pack", bytes.substr(100, 4), bytes);
}

TEST_F(WorkerFormats, WrittenFile)
{
    gfsi_worker_written_record record = {};
    std::string records;

    record.number = 1;
    record.inode_id = 2;
    record.file_id = 3;
    record.session = 4;
    record.boot = 5;
    record.crc_length = 6;
    record.upload_key = 7;
    record.crc = 8;
    record.mount_id = 9;
    record.path = "path";
    record.upload = "upload";
    record.label = {11, 12, 13, 14, 15, 16, 17, 18, 19, 20, 21, 22, 0, 0};

    const auto encode = [&] {
        uint8_t place[GFSI_WRITTEN_PLACE];

        records.append(place, place + gfsi_worker_written_encode(&record, place));
    };
    for (bool *flag : {&record.ended, &record.sealed, &record.failed}) {
        *flag = true;
        encode();
    }
    for (const uint32_t flag : {GFS_LABEL_CURRENT, GFS_LABEL_CLOSED, GFS_LABEL_OWNED,
                                GFS_LABEL_RELEASED, GFS_LABEL_ORPHAN}) {
        record.label.flags = flag;
        encode();
    }
    record.version_id = 10;
    record.shape = GFSI_SHAPE_EDITED;
    encode();
    record.shape = GFSI_SHAPE_SPARSE;
    for (const auto mismatch : {GFSI_MISMATCH_FAILS, GFSI_MISMATCH_DOUBTS}) {
        record.mismatch = mismatch;
        encode();
    }

    // The last magic number names a record's trailers. The digit behind it counts additions of flags.
    const auto version = [&] { return records.substr(records.rfind("GWF"), 4) + ".2"; };

    ExpectKnown("written-file", version(), records + Contents("written/"));

    records.clear();
    record.spill_id = 23;
    record.label.base = 24;
    for (const uint32_t flag : {GFS_LABEL_INHERITS, GFS_LABEL_KEPT}) {
        record.label.flags = flag;
        encode();
    }
    ExpectKnown("written-file", version(), records);
}

TEST_F(WorkerFormats, SpillLog)
{
    gfsi_worker_spill_log *log = nullptr;
    uint32_t object = 0;

    ASSERT_EQ(gfsi_worker_spill_log_create(folder_.c_str(), 9, 0x4321, 1 << 20, &log, nullptr), 0);
    for (const uint32_t segment : {5, 6, 7}) {
        EXPECT_EQ(gfsi_worker_spill_log_add(log, segment, &object, nullptr), 0);
        EXPECT_EQ(
            segment == 5 ? 0 : gfsi_worker_spill_log_store(log, segment, {object, 0x1234}, nullptr),
            0);
    }
    EXPECT_EQ(gfsi_worker_spill_log_release(log, 7, 8, nullptr), 0);
    gfsi_worker_spill_log_free(log);

    const std::string bytes =
        ReadFile(std::filesystem::directory_iterator(folder_ + "spills")->path());

    ExpectKnown("spill-log", bytes.substr(0, 4), bytes);
}

} // namespace
} // namespace formats
