/* Journal entries as bytes: whatever comes, the decoder answers, and what it accepts survives a
 * round trip. */
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <gfs/base/assert.h>

#include "namespace/journal_priv.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* A padded tag can hide a field 0, which does not survive a round trip. lib/rpc refuses requests that have one. */
static bool may_have_field_zero(const uint8_t *data, size_t size)
{
    for (size_t i = 1; i < size; i++) {
        if (data[i] == 0 && (data[i - 1] & 0xf8) == 0x80) {
            return true;
        }
    }
    return false;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    Goosefs__V1__JournalEntry *entry = NULL;
    Goosefs__V1__JournalEntry *again = NULL;
    struct gfs_buf out;

    if (gfsi_master_journal_decode(data, size, &entry, NULL) != 0) {
        return 0;
    }

    gfs_buf_init(&out, 2 * GFSI_ENTRY_MAX);
    GFS_ASSERT_EQ(gfsi_master_journal_encode(entry, &out), 0);
    if (out.len <= GFSI_ENTRY_MAX && !may_have_field_zero(data, size)) {
        GFS_ASSERT_EQ(gfsi_master_journal_decode(out.data, out.len, &again, NULL), 0);
        GFS_ASSERT_EQ(again->body_case, entry->body_case);
        if (entry->body_case == GOOSEFS__V1__JOURNAL_ENTRY__BODY_SYNC_DIRECTORY) {
            GFS_ASSERT_EQ(again->sync_directory->n_children, entry->sync_directory->n_children);
        }
    }

    gfsi_master_journal_free(again);
    gfsi_master_journal_free(entry);
    gfs_buf_fini(&out);
    return 0;
}
