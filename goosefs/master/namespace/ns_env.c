/* One LMDB environment: opening, references, growth. */
#include "namespace/ns_store_priv.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include <gfs/base/assert.h>
#include <gfs/base/auto.h>
#include <gfs/base/buf.h>
#include <gfs/base/file.h>
#include <gfs/base/str.h>

/* Views open at the same time, plus the snapshot and the apply thread. */
#define MAX_READERS 1024

/* At least what LMDB's lock file needs for them: 64 bytes each and a head. */
#define LOCK_BYTES (MAX_READERS * 64 + 4096)

/* Allocated behind the end of the database. Of the entries in flight at one time, large listings
 * included, no more is made. */
#define SPARE_BYTES (INT64_C(16) << 20)

static const char *const TABLE_NAMES[GFSI_N_TABLES] = {
    [GFSI_T_META] = "meta",     [GFSI_T_EDGE] = "edge",       [GFSI_T_INODE] = "inode",
    [GFSI_T_MOUNT] = "mount",   [GFSI_T_SETTING] = "setting", [GFSI_T_OP] = "op",
    [GFSI_T_OPLOG] = "oplog",   [GFSI_T_MARK] = "mark",       [GFSI_T_TODO] = "todo",
    [GFSI_T_HIDDEN] = "hidden", [GFSI_T_SETTLED] = "settled", [GFSI_T_SETTLEDLOG] = "settledlog",
    [GFSI_T_ATTR] = "attr",     [GFSI_T_LINK] = "link",       [GFSI_T_LOCK] = "lock",
    [GFSI_T_LOCKER] = "locker",
};

/* First use of a database: counters and the root directory, which is the same on every master. */
static int create_state(struct gfsi_master_env *env, MDB_txn *txn)
{
    struct gfsi_master_view tx = {.env = env, .txn = txn};
    struct gfsi_master_inode root = {
        .id = GFSI_ROOT_ID,
        .node = GFSI_ROOT_ID,
        .flags = GFSI_DIRECTORY | GFSI_LOADED | GFSI_LOCAL,
        .mode = 0755,
    };
    uint8_t rec[GFSI_STATE_REC_SIZE];
    size_t len = gfsi_master_state_encode(
        &(struct gfsi_master_state){
            .next_id = GFSI_ROOT_ID + 1, .next_mount_id = 1, .next_op = 1, .mounts_epoch = 1},
        rec);
    if (gfsi_master_tx_put_inode(&tx, &root) != 0 ||
        gfsi_master_tx_put(&tx, GFSI_T_META, "state", 5, rec, len) != 0) {
        return tx.failure;
    }

    return 0;
}

static int index_locks(struct gfsi_master_env *env, MDB_txn *txn)
{
    struct gfsi_master_view tx = {.env = env, .txn = txn};
    int rc = gfsi_master_tx_index_locks(&tx);

    return rc == GFS_ENOMEM ? ENOMEM : rc != 0 ? tx.failure : 0;
}

static int open_tables(struct gfsi_master_env *env)
{
    MDB_val key = {.mv_size = 5, .mv_data = (void *)(uintptr_t) "state"};
    MDB_val value;
    MDB_txn *txn;
    int rc = mdb_txn_begin(env->mdb, NULL, 0, &txn);

    if (rc != 0) {
        return rc;
    }

    for (int i = 0; i < GFSI_N_TABLES && rc == 0; i++) {
        rc = mdb_dbi_open(txn, TABLE_NAMES[i], MDB_CREATE, &env->table[i]);
    }

    if (rc == 0) {
        rc = mdb_get(txn, env->table[GFSI_T_META], &key, &value);
        if (rc == MDB_NOTFOUND) {
            rc = create_state(env, txn);
        }
    }

    rc = rc != 0 ? rc : index_locks(env, txn);

    if (rc != 0) {
        mdb_txn_abort(txn);
        return rc;
    }

    return mdb_txn_commit(txn);
}

/* LMDB writes to its lock file through a map: where that has no block and the disk is full, the
 * process would get SIGBUS. */
static int allocate_lock(const char *dir)
{
    char path[GFSI_PATH_MAX];
    int fd gfs_auto_fd = -1;

    if (gfs_path_join(path, sizeof(path), dir, "lock.mdb") != 0) {
        return ENAMETOOLONG;
    }

    fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    return fd < 0 ? errno : posix_fallocate(fd, 0, LOCK_BYTES);
}

int gfsi_master_env_hold(struct gfsi_master_env *env)
{
    MDB_envinfo info;
    MDB_stat stat;
    int64_t held = atomic_load(&env->held);
    int64_t end;
    int fd;

    pthread_rwlock_rdlock(&env->lock);
    mdb_env_info(env->mdb, &info);
    mdb_env_stat(env->mdb, &stat);
    mdb_env_get_fd(env->mdb, &fd);
    pthread_rwlock_unlock(&env->lock);
    end = (int64_t)(info.me_last_pgno + 1) * stat.ms_psize;
    if (end + SPARE_BYTES / 2 <= held) {
        return 0;
    }

    if (fallocate(fd, FALLOC_FL_KEEP_SIZE, held, end + SPARE_BYTES - held) == 0) {
        atomic_store(&env->held, end + SPARE_BYTES);
        return 0;
    }

    /* A file system that can't do this has no spare; then lack of space shows when it is there. */
    return errno == ENOSPC || errno == EDQUOT ? GFS_ENOSPC : 0;
}

static int open_mapped(const char *dir, size_t map_bytes, struct gfsi_master_env **out,
                       struct gfs_err *err)
{
    struct gfsi_master_env *env;
    pthread_rwlockattr_t attr;
    int stale;
    int rc = gfs_mkdirs(dir, 0700, err);

    if (rc != 0) {
        return rc;
    }

    env = calloc(1, sizeof(*env));
    if (env == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "metastore %s: out of memory", dir);
    }

    atomic_init(&env->refs, 1);
    /* A writer comes before new readers: otherwise growing might never get the lock. */
    pthread_rwlockattr_init(&attr);
    pthread_rwlockattr_setkind_np(&attr, PTHREAD_RWLOCK_PREFER_WRITER_NONRECURSIVE_NP);
    pthread_rwlock_init(&env->lock, &attr);
    pthread_rwlockattr_destroy(&attr);
    env->dir = strdup(dir);
    rc = env->dir == NULL ? ENOMEM : allocate_lock(dir);
    rc = rc != 0 ? rc : mdb_env_create(&env->mdb);
    if (rc == 0) {
        mdb_env_set_maxdbs(env->mdb, GFSI_N_TABLES);
        mdb_env_set_maxreaders(env->mdb, MAX_READERS);
        mdb_env_set_mapsize(env->mdb, map_bytes);
        /* NOSYNC: the journal is the truth. NOTLS: a view may move between threads. NORDAHEAD:
         * look-ups are random. */
        rc = mdb_env_open(env->mdb, dir, MDB_NOSYNC | MDB_NOTLS | MDB_NORDAHEAD, 0600);
    }

    if (rc == 0) {
        mdb_reader_check(env->mdb, &stale); /* slots of a process that was killed */
        while ((rc = open_tables(env)) == MDB_MAP_FULL && gfsi_master_env_grow(env, NULL) == 0) {
            /* a snapshot has no free pages */
        }
    }

    if (rc != 0) {
        gfsi_master_env_unref(env);
        return gfs_err_set(err,
                           rc == ENOSPC   ? GFS_ENOSPC
                           : rc == ENOMEM ? GFS_ENOMEM
                                          : GFS_ECORRUPT,
                           "metastore %s: %s", dir, mdb_strerror(rc));
    }

    *out = env;
    return 0;
}

/* RLIMIT_AS and qemu-user refuse a large map. A smaller one grows on demand. */
int gfsi_master_env_open(const char *dir, size_t map_bytes, struct gfsi_master_env **out,
                         struct gfs_err *err)
{
    const size_t small = (size_t)1 << 30;
    struct gfs_err why = GFS_ERR_INIT;
    int rc = open_mapped(dir, map_bytes, out, &why);

    if (rc == GFS_ENOMEM && map_bytes > small) {
        return open_mapped(dir, small, out, err);
    }

    return rc == 0 ? 0 : gfs_err_set(err, rc, "%s", gfs_err_text(&why, rc));
}

struct gfsi_master_env *gfsi_master_env_ref(struct gfsi_master_env *env)
{
    atomic_fetch_add_explicit(&env->refs, 1, memory_order_relaxed);
    return env;
}

void gfsi_master_env_remove_dir(const char *dir)
{
    static const char *const files[] = {"data.mdb", "lock.mdb"};
    char path[GFSI_PATH_MAX];

    for (size_t i = 0; i < sizeof(files) / sizeof(files[0]); i++) {
        if (gfs_path_join(path, sizeof(path), dir, files[i]) == 0) {
            unlink(path);
        }
    }

    rmdir(dir);
}

void gfsi_master_env_unref(struct gfsi_master_env *env)
{
    if (env == NULL || atomic_fetch_sub_explicit(&env->refs, 1, memory_order_acq_rel) != 1) {
        return;
    }

    if (env->mdb != NULL) {
        mdb_env_close(env->mdb);
    }

    if (env->remove) {
        gfsi_master_env_remove_dir(env->dir);
    }

    pthread_rwlock_destroy(&env->lock);
    free(env->dir);
    free(env);
}

int gfsi_master_env_grow(struct gfsi_master_env *env, struct gfs_err *err)
{
    MDB_envinfo info;

    pthread_rwlock_wrlock(&env->lock);
    mdb_env_info(env->mdb, &info);

    /* LMDB unmaps first, and has no map at all if the larger one is refused. */
    void *room = mmap(NULL, info.me_mapsize, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);

    if (room != MAP_FAILED) {
        munmap(room, info.me_mapsize);

        const int resized = mdb_env_set_mapsize(env->mdb, info.me_mapsize * 2);

        GFS_ASSERT_EQ(resized, 0);
    }

    pthread_rwlock_unlock(&env->lock);
    if (room == MAP_FAILED) {
        return gfs_err_set(err, GFS_ENOMEM, "metastore %s: no address space for a map of %zu bytes",
                           env->dir, info.me_mapsize * 2);
    }

    return 0;
}
