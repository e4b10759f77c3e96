/* libfuse 3.14 or later. Before 3.17 the library cannot negotiate passthrough mode, FUSE_HANDLE_KILLPRIV_V2 or shared mappings of
 * uncached files, so a mount behaves as on a kernel without them. */
#ifndef GFSI_FUSE_LIBFUSE_H
#define GFSI_FUSE_LIBFUSE_H

#define FUSE_USE_VERSION 317

#include <fuse_lowlevel.h>
#include <stdbool.h>
#include <stdint.h>

#if FUSE_VERSION >= FUSE_MAKE_VERSION(3, 17)

/* Interrupts are taken before they reach the library (interrupt.c). */
static inline void gfsi_libfuse_ignore_interrupts(struct fuse_conn_info *conn)
{
    conn->no_interrupt = 1;
}

/* False: the kernel or the library lacks it. */
static inline bool gfsi_libfuse_want_passthrough(struct fuse_conn_info *conn)
{
    if (!fuse_set_feature_flag(conn, FUSE_CAP_PASSTHROUGH)) {
        return false;
    }
    conn->max_backing_stack_depth = 1;
    return true;
}

static inline void gfsi_libfuse_set_backing(struct fuse_file_info *fi, uint32_t id)
{
    fi->backing_id = (int32_t)id;
}

static inline int gfsi_libfuse_custom_io(struct fuse_session *session,
                                         const struct fuse_custom_io *io, int fd)
{
    return fuse_session_custom_io(session, io, sizeof(*io), fd);
}

#else

#ifndef FUSE_CAP_DIRECT_IO_ALLOW_MMAP
#define FUSE_CAP_DIRECT_IO_ALLOW_MMAP 0
#endif
#define FUSE_CAP_HANDLE_KILLPRIV_V2 0

static inline bool fuse_set_feature_flag(struct fuse_conn_info *conn, uint64_t flag)
{
    conn->want |= conn->capable & (unsigned)flag;
    return (conn->capable & flag) != 0;
}

static inline void fuse_unset_feature_flag(struct fuse_conn_info *conn, uint64_t flag)
{
    conn->want &= ~(unsigned)flag;
}

static inline void gfsi_libfuse_ignore_interrupts(struct fuse_conn_info *conn)
{
    (void)conn;
}

static inline bool gfsi_libfuse_want_passthrough(struct fuse_conn_info *conn)
{
    (void)conn;
    return false;
}

static inline void gfsi_libfuse_set_backing(struct fuse_file_info *fi, uint32_t id)
{
    (void)fi;
    (void)id;
}

static inline int gfsi_libfuse_custom_io(struct fuse_session *session,
                                         const struct fuse_custom_io *io, int fd)
{
    return fuse_session_custom_io(session, io, fd);
}

#endif
#endif
