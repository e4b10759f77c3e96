/* Life of the namespace: which database is in force, when it may be trusted, snapshots.
 *
 *   DIR/STATE          "format identity boot generation clean", replaced atomically
 *   DIR/ns-GENERATION/ the LMDB environment
 *
 *   open ── identity or boot id differ, not clean ──> drop, start empty at applied 0
 *     └──── else ──> use as it is; STATE says "in use under this boot id" from here on
 *   restore: image -> new generation, then STATE, then the old generation goes with its last view
 *
 * A killed process loses nothing (the pages are in the kernel); a machine that went down may have
 * lost any part of an unsynced database, hence the boot id. */
#include "namespace/ns_store_priv.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

#include <gfs/base/assert.h>
#include <gfs/base/auto.h>
#include <gfs/base/file.h>
#include <gfs/base/log.h>
#include <gfs/base/str.h>

#define LOG               "metastore"
#define UNKNOWN_BOOT      "unknown-boot" /* equals no boot, not even itself */
#define STATE_VERSION     1
#define STATE_MAX         1024
#define NAMES_MAX         64 /* bytes of the longest path below the directory */
#define COPY_MAX          ((size_t)1 << 30)
#define DEFAULT_MAP_BYTES (sizeof(void *) >= 8 ? (size_t)64 << 30 : (size_t)1 << 30)

/* DIR/NAME. gfsi_master_ns_open has checked that every name fits. */
static void path_in(const struct gfsi_master_ns *ns, const char *name, char path[GFSI_PATH_MAX])
{
    snprintf(path, GFSI_PATH_MAX, "%s/%s", ns->dir, name);
}

static void generation_dir(const struct gfsi_master_ns *ns, uint64_t generation,
                           char path[GFSI_PATH_MAX])
{
    snprintf(path, GFSI_PATH_MAX, "%s/ns-%" PRIu64, ns->dir, generation);
}

static void remove_generation(const struct gfsi_master_ns *ns, uint64_t generation)
{
    char dir[GFSI_PATH_MAX];

    generation_dir(ns, generation, dir);
    gfsi_master_env_remove_dir(dir);
}

/* Gives back the blocks that an earlier process held for the database. */
static void release_held(const struct gfsi_master_ns *ns)
{
    char dir[GFSI_PATH_MAX];
    char file[GFSI_PATH_MAX];
    struct stat st;

    generation_dir(ns, ns->generation, dir);
    if (gfs_path_join(file, sizeof(file), dir, "data.mdb") == 0 && stat(file, &st) == 0 &&
        truncate(file, st.st_size) != 0) {
        gfs_warn(LOG, "cannot give back space", "file=%s errno=%d", GFS_Q(file), errno);
    }
}

static int write_state(struct gfsi_master_ns *ns, const char *boot_id, bool clean,
                       struct gfs_err *err)
{
    char path[GFSI_PATH_MAX];
    char text[STATE_MAX];
    int n = snprintf(text, sizeof(text),
                     "format=%d\nidentity=%s\nboot=%s\ngeneration=%" PRIu64 "\nclean=%d\n",
                     STATE_VERSION, ns->identity, boot_id, ns->generation, clean ? 1 : 0);
    int rc;

    GFS_ASSERT_LT((size_t)n, sizeof(text));
    path_in(ns, "STATE", path);
    rc = gfs_file_write_atomic(path, text, (size_t)n, 0600, err);
    if (rc == GFS_ENOSPC && ns->env == NULL) {
        release_held(ns);
        rc = gfs_file_write_atomic(path, text, (size_t)n, 0600, err);
    }

    return rc;
}

void gfsi_master_ns_condemn(struct gfsi_master_ns *ns)
{
    write_state(ns, "damaged", false, NULL);
}

struct gfsi_master_value gfsi_master_line_value(const struct gfs_buf *text, const char *key)
{
    struct gfsi_master_value value = {""};
    const char *line = gfs_buf_str(text);
    size_t len = strlen(key);

    while (line != NULL && (strncmp(line, key, len) != 0 || line[len] != '=')) {
        line = strchr(line, '\n');
        line = line == NULL ? NULL : line + 1;
    }

    if (line != NULL) {
        line += len + 1;
        snprintf(value.s, sizeof(value.s), "%.*s", (int)strcspn(line, "\n"), line);
    }

    return value;
}

/* Reads STATE. *usable: the database of `generation` is whole. No file: not usable. */
static int read_state(struct gfsi_master_ns *ns, bool *usable, struct gfs_err *err)
{
    char path[GFSI_PATH_MAX];
    struct gfs_buf text gfs_auto_buf;
    struct gfsi_master_value format;
    struct gfsi_master_value identity;
    struct gfsi_master_value boot;
    int rc;

    gfs_buf_init(&text, STATE_MAX);
    *usable = false;
    path_in(ns, "STATE", path);
    rc = gfs_file_read(path, &text, NULL);
    if (rc == GFS_ENOENT) {
        return 0;
    }

    if (rc != 0) {
        return gfs_err_set(err, rc, "metastore: cannot read %s: %s", path, gfs_err_string(rc));
    }

    format = gfsi_master_line_value(&text, "format");
    identity = gfsi_master_line_value(&text, "identity");
    boot = gfsi_master_line_value(&text, "boot");
    if (strcmp(format.s, "1") != 0) {
        return gfs_err_set(err, GFS_EPRECONDITION,
                           "metastore %s was written by another version (format %s, this one reads "
                           "%d): use that version, or remove the directory, it is rebuilt from the "
                           "journal",
                           ns->dir, *format.s == '\0' ? "unknown" : format.s, STATE_VERSION);
    }

    if (*identity.s == '\0' || *boot.s == '\0' ||
        gfs_parse_u64(gfsi_master_line_value(&text, "generation").s, UINT64_MAX, &ns->generation) !=
            0) {
        return gfs_err_set(err, GFS_ECORRUPT,
                           "metastore: %s is damaged: remove %s, it is rebuilt "
                           "from the journal",
                           path, ns->dir);
    }

    if (strcmp(identity.s, ns->identity) != 0) {
        gfs_info(LOG, "belongs to another journal, rebuilding", "dir=%s", GFS_Q(ns->dir));
        return 0;
    }

    *usable = strcmp(gfsi_master_line_value(&text, "clean").s, "1") == 0 ||
              (strcmp(boot.s, ns->boot_id) == 0 && strcmp(boot.s, UNKNOWN_BOOT) != 0);
    if (!*usable) {
        gfs_info(LOG, "machine went down while it was open, rebuilding", "dir=%s", GFS_Q(ns->dir));
    }

    return 0;
}

/* One process at a time: two would remove each other's generations. Held until close. */
static int lock_dir(struct gfsi_master_ns *ns, struct gfs_err *err)
{
    char path[GFSI_PATH_MAX];

    path_in(ns, "LOCK", path);
    ns->lock_fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (ns->lock_fd < 0) {
        return gfs_err_set_errno(err, errno, "metastore: cannot open %s", path);
    }

    if (flock(ns->lock_fd, LOCK_EX | LOCK_NB) != 0) {
        return gfs_err_set(err, GFS_EBUSY,
                           "metastore %s is in use by another process: stop that master, or give "
                           "this one its own goosefs.master.journal.folder and "
                           "goosefs.master.metastore.dir",
                           ns->dir);
    }

    return 0;
}

static char *machine_boot_id(void)
{
    struct gfs_buf text gfs_auto_buf;

    gfs_buf_init(&text, 256);
    if (gfs_file_read("/proc/sys/kernel/random/boot_id", &text, NULL) != 0 || text.len < 2) {
        return strdup(UNKNOWN_BOOT);
    }

    return strndup(text.data, strcspn(text.data, "\n"));
}

static int load_applied(struct gfsi_master_ns *ns, struct gfs_err *err)
{
    struct gfsi_master_view *view gfsi_master_auto_view = NULL;
    struct gfsi_master_state st;
    int rc = gfsi_master_view_open(ns, &view, err);

    if (rc != 0) {
        return rc;
    }

    gfsi_master_view_state(view, &st);
    atomic_store(&ns->applied_term, st.applied_term);
    atomic_store(&ns->applied, st.applied_index);
    return 0;
}

static int open_database(struct gfsi_master_ns *ns, struct gfs_err *err)
{
    char dir[GFSI_PATH_MAX];
    bool usable;
    int rc = read_state(ns, &usable, err);

    if (rc != 0) {
        return rc;
    }

    /* After a restore, a kill may have come before the former one's last reader ended. */
    remove_generation(ns, ns->generation - 1);
    if (!usable) {
        remove_generation(ns, ns->generation);
        ns->generation++;
        remove_generation(ns, ns->generation);
    }

    remove_generation(ns, ns->generation + 1); /* an interrupted restore may have left it */
    rc = write_state(ns, ns->boot_id, false, err);
    generation_dir(ns, ns->generation, dir);
    rc = rc != 0 ? rc : gfsi_master_env_open(dir, ns->map_bytes, &ns->env, err);
    if (rc == GFS_ECORRUPT) {
        gfs_warn(LOG, "cannot be used, rebuilding", "dir=%s", GFS_Q(dir));
        gfsi_master_env_remove_dir(dir);
        rc = gfsi_master_env_open(dir, ns->map_bytes, &ns->env, err);
    }

    return rc != 0 ? rc : load_applied(ns, err);
}

int gfsi_master_ns_open(const struct gfsi_master_ns_opts *opts, struct gfsi_master_ns **out,
                        struct gfs_err *err)
{
    struct gfsi_master_ns *ns;
    int rc;

    if (strlen(opts->dir) > GFSI_PATH_MAX - NAMES_MAX) {
        return gfs_err_set(err, GFS_ENAMETOOLONG, "metastore %s: name too long", opts->dir);
    }

    rc = gfs_mkdirs(opts->dir, 0700, err);
    if (rc != 0) {
        return rc;
    }

    ns = calloc(1, sizeof(*ns));
    if (ns == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "metastore %s: out of memory", opts->dir);
    }

    pthread_mutex_init(&ns->mutex, NULL);
    ns->lock_fd = -1;
    ns->dir = strdup(opts->dir);
    ns->identity = strdup(opts->identity);
    ns->boot_id = opts->boot_id != NULL ? strdup(opts->boot_id) : machine_boot_id();
    ns->map_bytes = opts->map_bytes != 0 ? opts->map_bytes : DEFAULT_MAP_BYTES;
    if (ns->dir == NULL || ns->identity == NULL || ns->boot_id == NULL) {
        rc = gfs_err_set(err, GFS_ENOMEM, "metastore %s: out of memory", opts->dir);
    } else {
        rc = lock_dir(ns, err);
        rc = rc != 0 ? rc : open_database(ns, err);
    }

    if (rc != 0) {
        gfsi_master_ns_abandon(ns);
        return rc;
    }

    *out = ns;
    return 0;
}

void gfsi_master_ns_abandon(struct gfsi_master_ns *ns)
{
    if (ns == NULL) {
        return;
    }

    gfsi_master_env_unref(ns->env);
    if (ns->lock_fd >= 0) {
        close(ns->lock_fd);
    }

    pthread_mutex_destroy(&ns->mutex);
    free(ns->dir);
    free(ns->identity);
    free(ns->boot_id);
    free(ns);
}

void gfsi_master_ns_close(struct gfsi_master_ns *ns)
{
    struct gfs_err err = GFS_ERR_INIT;

    if (ns == NULL) {
        return;
    }

    /* Linux marks the pages of a failed sync clean, so a later sync would succeed without them. */
    if (mdb_env_sync(ns->env->mdb, 1) != 0) {
        gfsi_master_ns_condemn(ns);
        gfs_warn(LOG, "could not be synced, will be rebuilt", "dir=%s", GFS_Q(ns->dir));
    } else if (write_state(ns, ns->boot_id, true, &err) != 0) {
        gfs_warn(LOG, "could not be closed cleanly, will be rebuilt after a reboot", "dir=%s",
                 GFS_Q(ns->dir));
    }

    gfsi_master_ns_abandon(ns);
}

uint64_t gfsi_master_ns_applied(struct gfsi_master_ns *ns)
{
    return atomic_load(&ns->applied);
}

/* The environment in use; the caller unrefs it. */
static struct gfsi_master_env *present_env(struct gfsi_master_ns *ns)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&ns->mutex);

    return gfsi_master_env_ref(ns->env);
}

int gfsi_master_ns_hold(struct gfsi_master_ns *ns)
{
    struct gfsi_master_env *env = present_env(ns);
    int rc = gfsi_master_env_hold(env);

    gfsi_master_env_unref(env);
    return rc;
}

/* ---- snapshots ------------------------------------------------------------------------------ */

/* The state record of a database file, read through its own environment. */
static int image_state(const char *file, struct gfsi_master_state *out)
{
    MDB_val key = {.mv_size = 5, .mv_data = (void *)(uintptr_t) "state"};
    MDB_val value;
    MDB_txn *txn = NULL;
    MDB_env *mdb;
    MDB_dbi meta;
    int rc;

    if (mdb_env_create(&mdb) != 0) {
        return GFS_ENOMEM;
    }

    mdb_env_set_maxdbs(mdb, GFSI_N_TABLES);
    rc = mdb_env_open(mdb, file, MDB_RDONLY | MDB_NOLOCK | MDB_NOSUBDIR, 0600);
    rc = rc != 0 ? rc : mdb_txn_begin(mdb, NULL, MDB_RDONLY, &txn);
    rc = rc != 0 ? rc : mdb_dbi_open(txn, "meta", 0, &meta);
    rc = rc != 0 ? rc : mdb_get(txn, meta, &key, &value);
    rc = rc != 0 ? GFS_ECORRUPT : gfsi_master_state_decode(&value, out);
    if (txn != NULL) {
        mdb_txn_abort(txn);
    }

    mdb_env_close(mdb);
    return rc;
}

int gfsi_master_ns_snapshot(struct gfsi_master_ns *ns, int fd, uint64_t *out_index,
                            struct gfs_err *err)
{
    struct gfsi_master_env *env = present_env(ns);
    struct gfsi_master_state st;
    char self[64];
    int rc;

    pthread_rwlock_rdlock(&env->lock);
    rc = mdb_env_copyfd2(env->mdb, fd, MDB_CP_COMPACT);
    pthread_rwlock_unlock(&env->lock);
    gfsi_master_env_unref(env);
    if (rc != 0) {
        return gfs_err_set(err, GFS_EIO, "metastore %s: snapshot: %s", ns->dir, mdb_strerror(rc));
    }

    /* Entries were applied while LMDB copied: the image itself says which is its last. */
    snprintf(self, sizeof(self), "/proc/self/fd/%d", fd);
    rc = image_state(self, &st);
    if (rc != 0) {
        return gfs_err_set(err, rc, "metastore %s: the snapshot just written can't be read",
                           ns->dir);
    }

    *out_index = st.applied_index;
    return 0;
}

static int copy_image(int fd, const char *path, struct gfs_err *err)
{
    int to gfs_auto_fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    off_t at = 0;
    ssize_t n;

    if (to < 0) {
        return gfs_err_set_errno(err, errno, "metastore: cannot create %s", path);
    }

    do {
        n = sendfile(to, fd, &at, COPY_MAX);
    } while (n > 0 || (n < 0 && errno == EINTR));

    /* STATE will name this generation under the present boot id, which vouches for the page cache;
     * only STATE itself has to be durable. */
    return n == 0
               ? 0
               : gfs_err_set_errno(err, errno, "metastore: cannot copy the snapshot to %s", path);
}

int gfsi_master_ns_restore(struct gfsi_master_ns *ns, int fd, uint64_t index, struct gfs_err *err)
{
    char dir[GFSI_PATH_MAX];
    char file[GFSI_PATH_MAX];
    struct gfsi_master_env *fresh = NULL;
    struct gfsi_master_env *old;
    struct gfsi_master_state st;
    int rc;

    generation_dir(ns, ns->generation + 1, dir);
    gfsi_master_env_remove_dir(dir);
    rc = gfs_mkdirs(dir, 0700, err);
    rc = rc != 0 ? rc : gfs_path_join(file, sizeof(file), dir, "data.mdb");
    rc = rc != 0 ? rc : copy_image(fd, file, err);
    if (rc != 0) {
        gfsi_master_env_remove_dir(dir); /* the disk may be full: a part of it is in the way */
        return rc;
    }

    rc = image_state(file, &st);
    if (rc != 0 || st.applied_index != index) {
        gfsi_master_env_remove_dir(dir);
        return gfs_err_set(err, GFS_ECORRUPT,
                           "metastore %s: the snapshot is not an image of index %" PRIu64, ns->dir,
                           index);
    }

    rc = gfsi_master_env_open(dir, ns->map_bytes, &fresh, err);
    if (rc != 0) {
        return rc;
    }

    ns->generation++;
    rc = write_state(ns, ns->boot_id, false, err);
    if (rc != 0) {
        ns->generation--;
        fresh->remove = true;
        gfsi_master_env_unref(fresh);
        return rc;
    }

    pthread_mutex_lock(&ns->mutex);
    old = ns->env;
    ns->env = fresh;
    pthread_mutex_unlock(&ns->mutex);
    old->remove = true;
    gfsi_master_env_unref(old);
    atomic_store(&ns->applied, index);
    return 0;
}
