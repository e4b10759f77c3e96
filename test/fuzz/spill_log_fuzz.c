/* A worker's spill log, as it is and with the checksums of its entries set right. */
#include <endian.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <gfs/base/crc32c.h>

#include "spill/log.h"

#define ENTRY   16
#define CHECKED 12

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static char folder[] = "/tmp/gfs-fuzz-XXXXXX";
static char spills[64];
static char path[64];

static void clean_up(void)
{
    unlink(path);
    rmdir(spills);
    rmdir(folder);
}

static void set_up(void)
{
    if (mkdtemp(folder) == NULL) {
        abort();
    }
    snprintf(spills, sizeof(spills), "%s/spills", folder);
    snprintf(path, sizeof(path), "%s/spills/%016x", folder, 1);
    if (mkdir(spills, 0700) != 0 || atexit(clean_up) != 0) {
        abort();
    }
}

/* A log that opens names only objects that it has begun, and counts them right. */
static void open_log(const uint8_t *data, size_t size)
{
    struct gfsi_worker_spill_log *log = NULL;
    FILE *file = fopen(path, "we");

    if (file == NULL || fwrite(data, 1, size, file) != size || fclose(file) != 0) {
        abort();
    }
    if (gfsi_worker_spill_log_open(folder, 1, &log, NULL) != 0) {
        return;
    }

    const struct gfsi_worker_spill_info info = gfsi_worker_spill_log_info(log);
    uint32_t stored = 0;

    for (uint32_t segment = gfsi_worker_spill_log_next(log, 0); segment < GFSI_SPILL_SEGMENTS_MAX;
         segment = gfsi_worker_spill_log_next(log, segment + 1)) {
        if (gfsi_worker_spill_log_find(log, segment).number > info.objects) {
            abort();
        }
        stored++;
    }
    if (stored != info.stored || info.segment_size == 0) {
        abort();
    }
    gfsi_worker_spill_log_free(log);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    uint8_t *fixed = malloc(size + 1);

    if (fixed == NULL) {
        abort();
    }
    if (*path == '\0') {
        set_up();
    }
    open_log(data, size);
    memcpy(fixed, data, size);
    for (size_t at = 0; at + ENTRY <= size; at += ENTRY) {
        const uint32_t check = htole32(gfs_crc32c(0, fixed + at, CHECKED));

        memcpy(fixed + at + CHECKED, &check, sizeof(check));
    }
    open_log(fixed, size);
    free(fixed);
    return 0;
}
