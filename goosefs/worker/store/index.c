#include "store/index.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <lmdb.h>

#include <gfs/base/file.h>

struct gfsi_worker_index {
    MDB_env *env;
    MDB_dbi extents;
};

static int lmdb_error(struct gfs_err *err, int code, const char *what)
{
    int gfs = GFS_EIO;

    if (code == MDB_MAP_FULL || code == ENOSPC) {
        gfs = GFS_ENOSPC;
    } else if (code == ENOMEM) {
        gfs = GFS_ENOMEM;
    } else if (code == MDB_CORRUPTED || code == MDB_INVALID || code == MDB_VERSION_MISMATCH ||
               code == MDB_PAGE_NOTFOUND || code == MDB_INCOMPATIBLE || code == MDB_PANIC) {
        gfs = GFS_ECORRUPT;
    }
    return gfs_err_set(err, gfs, "index: %s: %s", what, mdb_strerror(code));
}

/* Ends a transaction that got as far as `rc`. */
static int end(MDB_txn *txn, int rc, const char *what, struct gfs_err *err)
{
    if (rc != 0) {
        mdb_txn_abort(txn);
        return lmdb_error(err, rc, what);
    }
    rc = mdb_txn_commit(txn);
    return rc != 0 ? lmdb_error(err, rc, "commit") : 0;
}

static int open_env(struct gfsi_worker_index *index, const char *dir, uint64_t max_bytes,
                    struct gfs_err *err)
{
    MDB_txn *txn = NULL;
    int rc = mdb_env_create(&index->env);

    if (rc == 0) {
        mdb_env_set_mapsize(index->env, max_bytes);
        mdb_env_set_maxdbs(index->env, 2);
        rc = mdb_env_open(index->env, dir, MDB_NOTLS | MDB_NOMEMINIT, 0600);
    }
    if (rc == 0) {
        rc = mdb_txn_begin(index->env, NULL, 0, &txn);
    }
    if (rc != 0) {
        return lmdb_error(err, rc, dir);
    }
    return end(txn, mdb_dbi_open(txn, "extents", MDB_CREATE, &index->extents), "open", err);
}

static int try_open(const char *dir, uint64_t max_bytes, struct gfsi_worker_index **out,
                    struct gfs_err *err)
{
    struct gfsi_worker_index *index = calloc(1, sizeof(*index));
    int rc = index != NULL ? open_env(index, dir, max_bytes, err)
                           : gfs_err_set(err, GFS_ENOMEM, "out of memory");

    if (rc < 0) {
        gfsi_worker_index_close(index);
        return rc;
    }
    *out = index;
    return 0;
}

int gfsi_worker_index_open(const char *dir, uint64_t max_bytes, struct gfsi_worker_index **out,
                           bool *recreated, struct gfs_err *err)
{
    char path[4096];
    int rc = gfs_mkdirs(dir, 0700, err);

    if (rc < 0) {
        return rc;
    }
    *recreated = false;
    rc = try_open(dir, max_bytes, out, err);
    if (rc == GFS_ECORRUPT) {
        snprintf(path, sizeof(path), "%s/data.mdb", dir);
        unlink(path);
        *recreated = true;
        rc = try_open(dir, max_bytes, out, err);
    }
    return rc;
}

struct gfsi_worker_index *gfsi_worker_index_close(struct gfsi_worker_index *index)
{
    if (index != NULL && index->env != NULL) {
        mdb_env_close(index->env);
    }
    free(index);
    return NULL;
}

static int apply_one(struct gfsi_worker_index *index, MDB_txn *txn,
                     const struct gfsi_worker_index_change *c)
{
    unsigned char key_bytes[GFSI_INDEX_KEY_LEN];

    memcpy(key_bytes, c->key, sizeof(key_bytes));

    MDB_val key = {.mv_size = sizeof(key_bytes), .mv_data = key_bytes};

    if (c->value == NULL) {
        int rc = mdb_del(txn, index->extents, &key, NULL);

        return rc == MDB_NOTFOUND ? 0 : rc;
    }

    MDB_val value = {.mv_size = c->value_len};
    int rc = mdb_put(txn, index->extents, &key, &value, MDB_RESERVE);

    if (rc == 0) {
        memcpy(value.mv_data, c->value, c->value_len);
    }
    return rc;
}

int gfsi_worker_index_apply(struct gfsi_worker_index *index,
                            const struct gfsi_worker_index_change *changes, size_t n,
                            struct gfs_err *err)
{
    MDB_txn *txn = NULL;
    int rc = mdb_txn_begin(index->env, NULL, 0, &txn);

    if (rc != 0) {
        return lmdb_error(err, rc, "begin");
    }
    for (size_t i = 0; i < n && rc == 0; i++) {
        rc = apply_one(index, txn, &changes[i]);
    }
    return end(txn, rc, "write", err);
}

int gfsi_worker_index_walk(struct gfsi_worker_index *index, gfsi_worker_index_visit visit,
                           void *arg, struct gfs_err *err)
{
    MDB_txn *txn = NULL;
    MDB_cursor *cursor = NULL;
    int rc = mdb_txn_begin(index->env, NULL, MDB_RDONLY, &txn);

    if (rc != 0) {
        return lmdb_error(err, rc, "begin");
    }
    rc = mdb_cursor_open(txn, index->extents, &cursor);
    if (rc != 0) {
        mdb_txn_abort(txn);
        return lmdb_error(err, rc, "cursor");
    }

    int answer = 0;
    MDB_val key;
    MDB_val value;

    while (answer == 0 && (rc = mdb_cursor_get(cursor, &key, &value, MDB_NEXT)) == 0) {
        if (key.mv_size == GFSI_INDEX_KEY_LEN) {
            answer = visit(arg, key.mv_data, value.mv_data, value.mv_size);
        }
    }
    mdb_cursor_close(cursor);
    mdb_txn_abort(txn);
    if (answer != 0) {
        return answer;
    }
    return rc == MDB_NOTFOUND ? 0 : lmdb_error(err, rc, "read");
}
