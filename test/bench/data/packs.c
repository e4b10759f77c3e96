/* The store of a worker with many small files:
 *
 *   data_packs DIR FILES BYTES
 *
 * reads each once from an origin that makes them up, and then starts again with what is in DIR. Prints the store's memory
 * in MiB, files per second and the seconds of the second start. */
#include <semaphore.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/clock.h>
#include <gfs/base/log.h>

#include "store/store.h"

#define AT_A_TIME 256

static sem_t places;

static int make_up(void *arg, uint32_t mount_id, const struct gfs_ufs_range *range, void *buffer,
                   char *version_out, struct gfs_err *err)
{
    (void)arg;
    (void)mount_id;
    (void)err;
    memset(buffer, 'x', range->length);
    snprintf(version_out, GFS_UFS_VERSION_MAX + 1, "v");
    return 0;
}

static void done(void *arg, struct gfsi_worker_read *read)
{
    (void)arg;
    gfsi_worker_read_free(read);
    sem_post(&places);
}

static double memory_mib(void)
{
    FILE *f = fopen("/proc/self/status", "re");
    char line[256];
    long kib = 0;

    while (f != NULL && fgets(line, sizeof(line), f) != NULL) {
        if (strncmp(line, "VmRSS:", 6) == 0) {
            kib = strtol(line + 6, NULL, 10);
        }
    }
    if (f != NULL) {
        fclose(f);
    }
    return (double)kib / 1024;
}

static void read_all(struct gfsi_worker_store *store, uint64_t files, uint64_t bytes)
{
    struct gfsi_worker_target target = {.version_id = 1,
                                        .file_length = bytes,
                                        .length = bytes,
                                        .mount_id = 1,
                                        .exact = true,
                                        .path = "f",
                                        .version = "v"};

    for (uint64_t i = 1; i <= files; i++) {
        struct gfsi_worker_read *read = NULL;
        struct gfs_err err = GFS_ERR_INIT;

        target.inode_id = i;
        sem_wait(&places);

        int rc = gfsi_worker_store_read(store, &target, done, NULL, &read, &err);

        if (rc < 0) {
            fprintf(stderr, "file %llu: %s\n", (unsigned long long)i, err.text);
            exit(1);
        }
        if (rc == 1) {
            done(NULL, read);
        }
    }
    for (int i = 0; i < AT_A_TIME; i++) {
        sem_wait(&places);
    }
}

static struct gfsi_worker_store *open_store(const char *dir)
{
    struct gfs_worker_tier tier = {
        .alias = "HDD", .quota = UINT64_C(1) << 40, .high = 0.9, .low = 0.8};
    struct gfsi_worker_store_config config = {.tiers = &tier,
                                              .n_tiers = 1,
                                              .data_folder = "worker",
                                              .block_size = 4 << 20,
                                              .extent_size = GFS_EXTENT_SIZE,
                                              .small_max = GFS_DATA_SMALL_FILE,
                                              .pack_size = GFSI_PACK_SIZE,
                                              .fetch_threads = 4,
                                              .queue_max = 4 * AT_A_TIME,
                                              .read_through_max = 64 << 20,
                                              .open_files = 64,
                                              .extents_max = 100000,
                                              .fetch = make_up};
    struct gfsi_worker_store *store = NULL;
    struct gfs_err err = GFS_ERR_INIT;

    snprintf(tier.path, sizeof(tier.path), "%s", dir);
    if (gfsi_worker_store_open(&config, &store, &err) < 0) {
        fprintf(stderr, "%s\n", err.text);
        exit(1);
    }
    return store;
}

int main(int argc, char **argv)
{
    uint64_t files = argc == 4 ? strtoull(argv[2], NULL, 10) : 0;
    uint64_t bytes = argc == 4 ? strtoull(argv[3], NULL, 10) : 0;

    if (files == 0 || bytes == 0) {
        fprintf(stderr, "usage: data_packs DIR FILES BYTES\n");
        return 2;
    }
    sem_init(&places, 0, AT_A_TIME);

    const double libraries_mib = memory_mib();
    struct gfsi_worker_store *store = open_store(argv[1]);
    int64_t start = gfs_clock_mono();

    read_all(store, files, bytes);
    printf("per_s %.0f\n", (double)files * GFS_NS_PER_S / (double)(gfs_clock_mono() - start));
    printf("mib %.1f\n", memory_mib() - libraries_mib);
    gfsi_worker_store_close(store);
    start = gfs_clock_mono();
    store = open_store(argv[1]);
    printf("start_s %.2f\n", (double)(gfs_clock_mono() - start) / GFS_NS_PER_S);
    gfsi_worker_store_close(store);
    return 0;
}
