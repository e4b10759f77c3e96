/* What the kernel's FUSE requests alone cost a program that writes: a tree in memory, with no disk, no other process and no lock.
 * One thread polls as goosefs-fuse does. The kernel checks permissions, and caches names and attributes for a day. Like goosefs-fuse
 * it takes FLUSH and GETXATTR, which close-to-open consistency and extended attributes need.
 *
 *   writes_null_fuse MOUNTPOINT
 *
 * It is no file system for real data: it has no symbolic links, checks nothing that the kernel has not, and never frees a node. */
#define FUSE_USE_VERSION 312
#include <errno.h>
#include <fuse_lowlevel.h>
#include <sys/queue.h>
#include <sys/stat.h>

#include <gfs/base/hash.h>
#include <gfs/base/map.h>
#include <gfs/base/spin.h>

#include "../load.h"

#define DAY_S   86400.0
#define POLL_NS 200000

/* A removed name stays in its directory's list, without a node: its address is a position of readdir(3). */
struct name {
    struct gfs_map_node in_map;
    SLIST_ENTRY(name) in_list;
    struct node *node;
    char text[];
};

struct node {
    struct stat st; /* st_ino is the node's address, except for the root */
    char *bytes;
    struct gfs_map by_name;
    SLIST_HEAD(, name) names;
};

static void *allocated(void *memory)
{
    if (memory == NULL) {
        fail("out of memory");
    }
    return memory;
}

static struct node *node_of(fuse_req_t req, fuse_ino_t ino)
{
    return ino == FUSE_ROOT_ID ? fuse_req_userdata(req) : (struct node *)(uintptr_t)ino;
}

/* Adds the name, without a node, if the directory lacks it. */
static struct name *name_in(fuse_req_t req, fuse_ino_t parent, const char *text)
{
    struct node *dir = node_of(req, parent);
    const uint64_t key = gfs_hash_text(GFS_HASH_INIT, text);

    GFS_MAP_EACH_OF (known, &dir->by_name, key, struct name, in_map) {
        if (strcmp(known->text, text) == 0) {
            return known;
        }
    }

    struct name *name = allocated(calloc(1, sizeof(*name) + strlen(text) + 1));
    memcpy(name->text, text, strlen(text) + 1);
    gfs_map_insert(&dir->by_name, &name->in_map, key);
    SLIST_INSERT_HEAD(&dir->names, name, in_list);
    return name;
}

/* `fi`: of a CREATE, else NULL. */
static void reply_node(fuse_req_t req, const struct node *node, const struct fuse_file_info *fi)
{
    struct fuse_entry_param entry = {.attr_timeout = DAY_S, .entry_timeout = DAY_S};

    if (node != NULL) {
        entry.ino = node->st.st_ino;
        entry.attr = node->st;
    }
    if (fi != NULL) {
        fuse_reply_create(req, &entry, fi);
    } else {
        fuse_reply_entry(req, &entry);
    }
}

static void resize(struct node *node, off_t size)
{
    node->bytes = allocated(realloc(node->bytes, (size_t)size + 1));
    if (size > node->st.st_size) {
        memset(node->bytes + node->st.st_size, 0, (size_t)(size - node->st.st_size));
    }
    node->st.st_size = size;
}

/* ---- names ---------------------------------------------------------------------------------- */

static void do_lookup(fuse_req_t req, fuse_ino_t parent, const char *text)
{
    reply_node(req, name_in(req, parent, text)->node, NULL);
}

static void do_create(fuse_req_t req, fuse_ino_t parent, const char *text, mode_t mode,
                      struct fuse_file_info *fi)
{
    struct node *node = allocated(calloc(1, sizeof(*node)));

    node->st = (struct stat){.st_ino = (uintptr_t)node, .st_mode = mode, .st_nlink = 1};
    name_in(req, parent, text)->node = node;
    reply_node(req, node, fi);
}

static void do_mkdir(fuse_req_t req, fuse_ino_t parent, const char *text, mode_t mode)
{
    do_create(req, parent, text, S_IFDIR | mode, NULL);
}

static void do_link(fuse_req_t req, fuse_ino_t ino, fuse_ino_t parent, const char *text)
{
    name_in(req, parent, text)->node = node_of(req, ino);
    reply_node(req, node_of(req, ino), NULL);
}

static void do_remove(fuse_req_t req, fuse_ino_t parent, const char *text)
{
    name_in(req, parent, text)->node = NULL;
    fuse_reply_err(req, 0);
}

static void do_rename(fuse_req_t req, fuse_ino_t parent, const char *text, fuse_ino_t to_parent,
                      const char *to_text, unsigned flags)
{
    struct node *node = name_in(req, parent, text)->node;

    (void)flags;
    name_in(req, to_parent, to_text)->node = node;
    do_remove(req, parent, text);
}

static void do_readdir(fuse_req_t req, fuse_ino_t ino, size_t size, off_t after,
                       struct fuse_file_info *fi)
{
    const struct name *name = after == 0 ? SLIST_FIRST(&node_of(req, ino)->names)
                                         : SLIST_NEXT((struct name *)(uintptr_t)after, in_list);
    char *page = allocated(malloc(size));
    size_t used = 0;

    (void)fi;
    for (; name != NULL; name = SLIST_NEXT(name, in_list)) {
        if (name->node == NULL) {
            continue;
        }
        const size_t need = fuse_add_direntry(req, page + used, size - used, name->text,
                                              &name->node->st, (off_t)(uintptr_t)name);
        if (need > size - used) {
            break;
        }
        used += need;
    }
    fuse_reply_buf(req, page, used);
    free(page);
}

/* ---- attributes and bytes ------------------------------------------------------------------- */

static void do_getattr(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
    (void)fi;
    fuse_reply_attr(req, &node_of(req, ino)->st, DAY_S);
}

static void do_setattr(fuse_req_t req, fuse_ino_t ino, struct stat *st, int which,
                       struct fuse_file_info *fi)
{
    if ((which & FUSE_SET_ATTR_MODE) != 0) {
        node_of(req, ino)->st.st_mode = st->st_mode;
    }
    if ((which & FUSE_SET_ATTR_SIZE) != 0) {
        resize(node_of(req, ino), st->st_size);
    }
    do_getattr(req, ino, fi);
}

static void do_getxattr(fuse_req_t req, fuse_ino_t ino, const char *name, size_t size)
{
    (void)ino;
    (void)name;
    (void)size;
    fuse_reply_err(req, ENODATA);
}

static void do_read(fuse_req_t req, fuse_ino_t ino, size_t size, off_t offset,
                    struct fuse_file_info *fi)
{
    const struct node *node = node_of(req, ino);
    const size_t left = offset < node->st.st_size ? (size_t)(node->st.st_size - offset) : 0;

    (void)fi;
    fuse_reply_buf(req, left > 0 ? node->bytes + offset : NULL, size < left ? size : left);
}

static void do_write(fuse_req_t req, fuse_ino_t ino, const char *bytes, size_t size, off_t offset,
                     struct fuse_file_info *fi)
{
    struct node *node = node_of(req, ino);

    (void)fi;
    if (offset + (off_t)size > node->st.st_size) {
        resize(node, offset + (off_t)size);
    }
    memcpy(node->bytes + offset, bytes, size);
    fuse_reply_write(req, size);
}

static void do_flush(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
    (void)ino;
    (void)fi;
    fuse_reply_err(req, 0);
}

/* ---- the server ----------------------------------------------------------------------------- */

static void do_init(void *root, struct fuse_conn_info *conn)
{
    (void)root;
    conn->want &= ~(unsigned)(FUSE_CAP_ATOMIC_O_TRUNC | FUSE_CAP_AUTO_INVAL_DATA);
#ifdef FUSE_CAP_HANDLE_KILLPRIV_V2
    conn->want |= conn->capable & FUSE_CAP_HANDLE_KILLPRIV_V2; /* else a GETXATTR for each write */
#endif
}

static const struct fuse_lowlevel_ops ops = {
    .init = do_init,
    .lookup = do_lookup,
    .create = do_create,
    .mkdir = do_mkdir,
    .link = do_link,
    .unlink = do_remove,
    .rmdir = do_remove,
    .rename = do_rename,
    .readdir = do_readdir,
    .getattr = do_getattr,
    .setattr = do_setattr,
    .getxattr = do_getxattr,
    .read = do_read,
    .write = do_write,
    .flush = do_flush,
};

int main(int argc, char **argv)
{
    struct node root = {.st = {.st_ino = FUSE_ROOT_ID, .st_mode = S_IFDIR | 0755, .st_nlink = 1}};
    char *options[] = {argv[0], (char[]){"-odefault_permissions"}};
    struct fuse_args args = FUSE_ARGS_INIT(2, options);
    struct gfs_spin spin = {.ns = POLL_NS};
    struct fuse_buf request = {.mem = NULL};

    if (argc != 2) {
        fprintf(stderr, "usage: writes_null_fuse MOUNTPOINT\n");
        return 2;
    }

    struct fuse_session *session = fuse_session_new(&args, &ops, sizeof(ops), &root);
    if (session == NULL || fuse_set_signal_handlers(session) != 0 ||
        fuse_session_mount(session, argv[1]) != 0) {
        fail("%s", argv[1]);
    }
    while (!fuse_session_exited(session) && fuse_session_receive_buf(session, &request) > 0) {
        fuse_session_process_buf(session, &request);
        gfs_spin_for_input(&spin, fuse_session_fd(session));
    }
    fuse_session_unmount(session);
    return 0;
}
