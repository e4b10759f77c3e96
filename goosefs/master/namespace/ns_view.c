/* Reading the namespace: look-ups on one MVCC snapshot. */
#include "namespace/ns_store_priv.h"

#include <stdlib.h>
#include <string.h>

#include <gfs/base/hash.h>
#include <gfs/base/str.h>

int gfsi_master_view_open(struct gfsi_master_ns *ns, struct gfsi_master_view **out,
                          struct gfs_err *err)
{
    struct gfsi_master_view *view = calloc(1, sizeof(*view));
    MDB_val key = {.mv_size = 5, .mv_data = (void *)(uintptr_t) "state"};
    MDB_val value;
    int rc;

    if (view == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "metastore: out of memory");
    }

    pthread_mutex_lock(&ns->mutex);
    view->env = gfsi_master_env_ref(ns->env);
    pthread_mutex_unlock(&ns->mutex);

    pthread_rwlock_rdlock(&view->env->lock);
    rc = mdb_txn_begin(view->env->mdb, NULL, MDB_RDONLY, &view->txn);
    rc = rc != 0 ? rc : mdb_get(view->txn, view->env->table[GFSI_T_META], &key, &value);
    if (rc == 0 && gfsi_master_state_decode(&value, &view->state) == 0) {
        *out = view;
        return 0;
    }

    gfsi_master_view_close(view);
    return rc == MDB_READERS_FULL
               ? gfs_err_set(err, GFS_EBUSY, "metastore: too many readers")
               : gfs_err_set(err, GFS_EIO, "metastore: %s",
                             rc != 0 ? mdb_strerror(rc) : "damaged state record");
}

void gfsi_master_view_close(struct gfsi_master_view *view)
{
    if (view == NULL) {
        return;
    }

    if (view->txn != NULL) {
        mdb_txn_abort(view->txn);
    }

    pthread_rwlock_unlock(&view->env->lock);
    gfsi_master_env_unref(view->env);
    free(view);
}

void gfsi_master_view_state(const struct gfsi_master_view *view, struct gfsi_master_state *out)
{
    *out = view->state;
}

int gfsi_master_view_failed(struct gfsi_master_view *view, int code)
{
    view->failure = code;
    return GFS_EIO;
}

int gfsi_master_view_get(struct gfsi_master_view *view, enum gfsi_master_table table,
                         const void *key, size_t len, MDB_val *out)
{
    MDB_val k = {.mv_size = len, .mv_data = (void *)(uintptr_t)key};
    int rc = mdb_get(view->txn, view->env->table[table], &k, out);

    view->reads++;
    if (rc == MDB_NOTFOUND) {
        return GFS_ENOENT;
    }

    return rc == 0 ? 0 : gfsi_master_view_failed(view, rc);
}

int gfsi_master_view_seek(struct gfsi_master_view *view, enum gfsi_master_table table,
                          const void *begin, size_t len, MDB_val *key, MDB_val *rec)
{
    MDB_cursor *cursor;
    int rc = mdb_cursor_open(view->txn, view->env->table[table], &cursor);

    if (rc != 0) {
        return gfsi_master_view_failed(view, rc);
    }

    *key = (MDB_val){.mv_size = len, .mv_data = (void *)(uintptr_t)begin};
    rc = mdb_cursor_get(cursor, key, rec, MDB_SET_RANGE);
    mdb_cursor_close(cursor);
    if (rc == MDB_NOTFOUND) {
        return 0;
    }

    return rc == 0 ? 1 : gfsi_master_view_failed(view, rc);
}

int gfsi_master_view_first_of(struct gfsi_master_view *view, enum gfsi_master_table table,
                              uint64_t number, MDB_val *key, MDB_val *rec)
{
    uint8_t begin[8];
    int rc;

    gfsi_master_be64(begin, number);
    rc = gfsi_master_view_seek(view, table, begin, sizeof(begin), key, rec);
    return rc == 1 ? memcmp(key->mv_data, begin, sizeof(begin)) == 0 : rc;
}

int gfsi_master_view_inode(struct gfsi_master_view *view, uint64_t id,
                           struct gfsi_master_inode *out)
{
    uint8_t key[8];
    MDB_val edge;
    MDB_val rec;
    int rc;

    gfsi_master_be64(key, id);
    rc = gfsi_master_view_get(view, GFSI_T_INODE, key, sizeof(key), &edge);
    if (rc != 0) {
        return rc;
    }

    rc = gfsi_master_view_get(view, GFSI_T_EDGE, edge.mv_data, edge.mv_size, &rec);
    return rc == GFS_ENOENT || (rc == 0 && gfsi_master_inode_decode(&edge, &rec, out) != 0)
               ? gfsi_master_view_failed(view, MDB_CORRUPTED)
               : rc;
}

int gfsi_master_view_id_before(struct gfsi_master_view *view, uint64_t id, uint64_t *out)
{
    uint8_t number[8];
    MDB_val key = {.mv_size = sizeof(number), .mv_data = number};
    MDB_val edge;
    MDB_cursor *cursor;
    int rc = mdb_cursor_open(view->txn, view->env->table[GFSI_T_INODE], &cursor);

    if (rc != 0) {
        return gfsi_master_view_failed(view, rc);
    }

    gfsi_master_be64(number, id);
    rc = mdb_cursor_get(cursor, &key, &edge, MDB_SET_RANGE);
    if (rc == 0 || rc == MDB_NOTFOUND) {
        rc = mdb_cursor_get(cursor, &key, &edge, rc == 0 ? MDB_PREV : MDB_LAST);
    }

    mdb_cursor_close(cursor);
    if (rc != 0) {
        return rc == MDB_NOTFOUND ? GFS_ENOENT : gfsi_master_view_failed(view, rc);
    }

    *out = gfsi_master_from_be64(key.mv_data);
    return 0;
}

int gfsi_master_view_child(struct gfsi_master_view *view, uint64_t parent, const char *name,
                           size_t len, struct gfsi_master_inode *out)
{
    struct gfsi_master_edge_key edge;
    MDB_val rec;
    int rc;

    if (len == 0 || len > GFSI_NAME_MAX) {
        return GFS_ENOENT;
    }

    gfsi_master_edge_key(&edge, parent, name, len);
    rc = gfsi_master_view_get(view, GFSI_T_EDGE, edge.bytes, edge.len, &rec);
    if (rc != 0) {
        return rc;
    }

    rc = gfsi_master_view_edge(view, &(MDB_val){.mv_size = edge.len, .mv_data = edge.bytes}, &rec,
                               out);
    if (rc != 0) {
        return rc;
    }

    out->name = (struct gfsi_master_str){name, len}; /* the caller's, not this frame's */
    return 0;
}

/* Puts "/name" before *at. */
static int prepend(char **at, const char *begin, const char *name, size_t len)
{
    if ((size_t)(*at - begin) < len + 1) {
        return GFS_ENAMETOOLONG;
    }

    *at -= len;
    memcpy(*at, name, len);
    *--*at = '/';
    return 0;
}

int gfsi_master_view_path(struct gfsi_master_view *view, uint64_t id, char *out, size_t size)
{
    struct gfsi_master_inode inode;
    char *at = out + size;
    int rc = gfsi_master_view_inode(view, id, &inode);

    *--at = '\0';
    while (rc == 0 && inode.id != GFSI_ROOT_ID) {
        rc = prepend(&at, out, inode.name.s, inode.name.len);
        if (rc == 0 && gfsi_master_view_inode(view, inode.parent_id, &inode) != 0) {
            rc = GFS_EIO;
        }
    }

    if (rc != 0) {
        return rc;
    }

    if (*at == '\0') {
        return gfs_str_copy(out, size, "/");
    }

    memmove(out, at, strlen(at) + 1);
    return 0;
}

/* Each directory on the way may have moved, or have been removed, since the origin was changed last. */
int gfsi_master_view_ufs_path(struct gfsi_master_view *view, const struct gfsi_master_inode *inode,
                              char *out, size_t size)
{
    struct gfsi_master_inode dir = *inode;
    char *at = out + size;

    /* The origin has a file under its first name. */
    if ((dir.flags & GFSI_LINK) != 0 && gfsi_master_view_inode(view, dir.id, &dir) != 0) {
        return gfsi_master_view_failed(view, MDB_CORRUPTED);
    }

    *--at = '\0';
    while ((dir.flags & GFSI_MOUNT_POINT) == 0) {
        struct gfsi_master_edge_key name;
        uint64_t parent;
        int rc;

        if (dir.id == GFSI_ROOT_ID) {
            return GFS_EPRECONDITION;
        }

        gfsi_master_edge_key(&name, dir.parent_id, dir.name.s, dir.name.len);
        if ((dir.flags & GFSI_MOVED) != 0) {
            struct gfsi_master_mark mark;

            rc = gfsi_master_view_mark(view, dir.id, &mark);
            if (rc != 0) {
                return rc == GFS_ENOENT ? gfsi_master_view_failed(view, MDB_CORRUPTED) : rc;
            }

            name = mark.at;
        }

        rc = prepend(&at, out, (const char *)name.bytes + 8, name.len - 8);
        parent = gfsi_master_from_be64(name.bytes);
        rc = rc != 0 ? rc : gfsi_master_view_inode(view, parent, &dir);
        if (rc == GFS_ENOENT) { /* removed: only its mark knows where it was */
            dir = (struct gfsi_master_inode){.id = parent, .flags = GFSI_MOVED};
            rc = 0;
        }

        if (rc != 0) {
            return rc;
        }
    }

    at += *at == '/' ? 1 : 0;
    memmove(out, at, strlen(at) + 1);
    return 0;
}

int gfsi_master_view_resolve(struct gfsi_master_view *view, const char *path,
                             struct gfsi_master_inode *out, const char **rest)
{
    struct gfsi_master_inode at;
    const char *p = path;
    int rc = gfsi_master_view_inode(view, GFSI_ROOT_ID, &at);

    if (rc != 0) {
        return GFS_EIO; /* the root always exists */
    }

    while (*p == '/' && p[1] != '\0') {
        const char *name = p + 1;
        size_t len = strcspn(name, "/");
        struct gfsi_master_inode child;

        if ((at.flags & GFSI_DIRECTORY) == 0) {
            *out = at;
            *rest = name;
            return GFS_ENOTDIR;
        }

        rc = gfsi_master_view_child(view, at.id, name, len, &child);
        if (rc == GFS_ENOENT) {
            *out = at;
            *rest = name;
            return rc;
        }

        if (rc != 0) {
            return rc;
        }

        at = child;
        p = name + len;
    }

    *out = at;
    return 0;
}

int gfsi_master_view_mount(struct gfsi_master_view *view, uint32_t id,
                           struct gfsi_master_mount *out)
{
    uint8_t key[8];
    MDB_val rec;
    int rc;

    gfsi_master_be64(key, id);
    rc = gfsi_master_view_get(view, GFSI_T_MOUNT, key, sizeof(key), &rec);
    return rc == 0 ? gfsi_master_mount_decode(&rec, out) : rc;
}

int gfsi_master_view_next_mount(struct gfsi_master_view *view, struct gfsi_master_mount *mount)
{
    uint8_t begin[8];
    MDB_val key;
    MDB_val rec;
    int rc;

    gfsi_master_be64(begin, (uint64_t)mount->id + 1);
    rc = gfsi_master_view_seek(view, GFSI_T_MOUNT, begin, sizeof(begin), &key, &rec);
    return rc == 1 && gfsi_master_mount_decode(&rec, mount) != 0
               ? gfsi_master_view_failed(view, MDB_CORRUPTED)
               : rc;
}

int gfsi_master_view_op(struct gfsi_master_view *view, const uint8_t id[GFSI_OP_ID_SIZE],
                        int64_t *out_result)
{
    MDB_val rec;
    int rc = gfsi_master_view_get(view, GFSI_T_OP, id, GFSI_OP_ID_SIZE, &rec);

    if (rc != 0 || rec.mv_size != 8) {
        return rc != 0 ? rc : GFS_EIO;
    }

    *out_result = (int64_t)gfsi_master_from_be64(rec.mv_data);
    return 0;
}

int gfsi_master_view_setting(struct gfsi_master_view *view, const char *key, char *out, size_t size)
{
    MDB_val rec;
    int rc = gfsi_master_view_get(view, GFSI_T_SETTING, key, strlen(key), &rec);

    if (rc != 0) {
        return rc;
    }

    if (rec.mv_size >= size) {
        return GFS_ERANGE;
    }

    memcpy(out, rec.mv_data, rec.mv_size);
    out[rec.mv_size] = '\0';
    return 0;
}

int gfsi_master_view_next_setting(struct gfsi_master_view *view, char *key, size_t size)
{
    MDB_val found;
    MDB_val rec;
    /* Nothing is between a key and the same with a NUL behind it. */
    int rc = gfsi_master_view_seek(view, GFSI_T_SETTING, key, strlen(key) + 1, &found, &rec);

    if (rc == 1) {
        size_t len = found.mv_size < size ? found.mv_size : size - 1;

        memcpy(key, found.mv_data, len);
        key[len] = '\0';
    }

    return rc;
}

static uint64_t count_records(struct gfsi_master_view *view, enum gfsi_master_table table)
{
    MDB_stat stat;

    return mdb_stat(view->txn, view->env->table[table], &stat) == 0 ? stat.ms_entries : 0;
}

uint64_t gfsi_master_view_inodes(struct gfsi_master_view *view)
{
    return count_records(view, GFSI_T_EDGE);
}

uint64_t gfsi_master_view_mounts(struct gfsi_master_view *view)
{
    return count_records(view, GFSI_T_MOUNT);
}

static uint64_t digest_bytes(uint64_t h, const MDB_val *v)
{
    return (gfs_hash_bytes(h, v->mv_data, v->mv_size) ^ v->mv_size) * UINT64_C(0x100000001b3);
}

int gfsi_master_view_digest(struct gfsi_master_view *view, uint64_t *out)
{
    uint64_t h = GFS_HASH_INIT;

    for (int t = 0; t < GFSI_N_TABLES; t++) {
        MDB_cursor *cursor;
        MDB_val key;
        MDB_val rec;
        int rc = mdb_cursor_open(view->txn, view->env->table[t], &cursor);

        if (rc != 0) {
            return GFS_EIO;
        }

        while ((rc = mdb_cursor_get(cursor, &key, &rec, MDB_NEXT)) == 0) {
            h = digest_bytes(digest_bytes(h, &key), &rec);
        }

        mdb_cursor_close(cursor);
        if (rc != MDB_NOTFOUND) {
            return GFS_EIO;
        }
    }

    *out = h;
    return 0;
}
