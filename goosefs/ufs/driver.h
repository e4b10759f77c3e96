/* What a driver is, and what helps it. A driver reads one kind of origin: the web (web.c), a local
 * directory (local.c). To add one, write a file that ends in such a table, and name the table in
 * `kinds` of ufs.c and its schemes in lib/base/scheme.c. Its properties are rows of the table in prop_table.c. */
#ifndef GFSI_UFS_DRIVER_H
#define GFSI_UFS_DRIVER_H

#include <gfs/base/arena.h>
#include <gfs/base/buf.h>
#include <gfs/base/map.h>
#include <gfs/base/parallel.h>
#include <gfs/ufs/ufs.h>
#include <gfs/ufs/bulk.h>
#include <gfs/ufs/shell.h>

#include "abilities.h"

/* What writes to an origin, as gfs/ufs/write.h says it. Any may be NULL: the origin can't do that. write.c has
 * checked the arguments. Targets have an id, outputs are never NULL. */
struct gfsi_ufs_writes {
    void (*limits)(const void *mount, struct gfs_ufs_write_limits *out);
    const char *(*name_refusal)(const void *mount, const char *path); /* NULL: refuses none */
    int (*put)(void *mount, const struct gfs_ufs_target *target,
               const struct gfs_ufs_source *source, char version_out[GFS_UFS_VERSION_MAX + 1],
               struct gfs_err *err);

    /* NULL, or GFS_EUNSUPPORTED: a file with the text has to do. */
    int (*put_link)(void *mount, const struct gfs_ufs_target *target, const char *text,
                    char version_out[GFS_UFS_VERSION_MAX + 1], struct gfs_err *err);

    /* `id` is "" before; it stays so when nobody knows which write has made the object. */
    int (*maker)(void *mount, const char *path, char id[GFS_UFS_WRITE_ID_MAX + 1],
                 char version_out[GFS_UFS_VERSION_MAX + 1], struct gfs_err *err);

    int (*set_access)(void *mount, const struct gfs_ufs_target *target,
                      char version_out[GFS_UFS_VERSION_MAX + 1], struct gfs_err *err);
    int (*directory_access)(void *mount, const char *path, struct gfs_ufs_access *out,
                            struct gfs_err *err);
    /* NULL: make_directory, then set_access. */
    int (*make_directory_with)(void *mount, const char *path, const struct gfs_ufs_access *access,
                               struct gfs_err *err);

    int (*upload_begin)(void *mount, const struct gfs_ufs_target *target,
                        char upload[GFS_UFS_UPLOAD_MAX + 1], struct gfs_err *err);
    int (*upload_part)(void *mount, const char *path, const char *upload, uint32_t number,
                       const struct gfs_ufs_source *source, struct gfs_ufs_part *out,
                       struct gfs_err *err);
    int (*copy_part)(void *mount, const char *path, const char *upload, uint32_t number,
                     const struct gfs_ufs_range *from, struct gfs_err *err);
    int (*upload_parts)(void *mount, const char *path, const char *upload,
                        struct gfs_ufs_part **out, size_t *count, struct gfs_err *err);
    int (*upload_complete)(void *mount, const struct gfs_ufs_target *target, const char *upload,
                           const struct gfs_ufs_part *parts, size_t count,
                           char version_out[GFS_UFS_VERSION_MAX + 1], struct gfs_err *err);
    int (*upload_abort)(void *mount, const char *path, const char *upload, struct gfs_err *err);

    /* NULL: copy.c reads the object and puts it. The id of `to` may be NULL. */
    int (*copy)(void *mount, const char *from, const char *version, const struct gfs_ufs_target *to,
                enum gfs_ufs_copy_checks checks, char version_out[GFS_UFS_VERSION_MAX + 1],
                struct gfs_err *err);
    int (*list_after)(void *mount, const char *path, const char *after, size_t max,
                      struct gfs_ufs_listing *out, struct gfs_err *err);
    /* In place of the copy that a move begins with: keeps all attributes. GFS_EUNSUPPORTED: copy.c reads the object and puts it. */
    int (*hard_link)(void *mount, const char *from, const struct gfs_ufs_target *to,
                     char version_out[GFS_UFS_VERSION_MAX + 1], struct gfs_err *err);
    int (*rename)(void *mount, const char *from, const char *version, const char *to,
                  struct gfs_err *err);
    /* This and remove_directory may answer GFS_ENOENT, which is a success if the mount's root is there. */
    int (*remove)(void *mount, const char *path, const char *version, struct gfs_err *err);
    /* Where stat's "not found" may be a proxy's, or may not be on disk yet. */
    int (*confirm_gone)(void *mount, const char *path, struct gfs_err *err);
    int (*remove_many)(void *mount, const struct gfs_ufs_deletions *list, struct gfs_err *err);
    int (*make_directory)(void *mount, const char *path, struct gfs_err *err);
    int (*remove_directory)(void *mount, const char *path, struct gfs_err *err);
    int (*clean)(void *mount, const char *path, struct gfs_err *err);

    /* For trial.c: settles an ability that ordinary writes leave open. `from` and `to` are small scratch
     * files, and `to` may be replaced or deleted. Fails only if the origin gives no verdict. */
    int (*try_ability)(void *mount, enum gfsi_ufs_ability ability, const char *from, const char *to,
                       struct gfs_err *err);
};

/* Operations get valid arguments only: ufs.c has checked path and range. All may block, and run on
 * any number of threads at once. `mount` is what open made. */
struct gfsi_ufs_driver {
    const struct gfsi_ufs_writes *writes; /* NULL: read only */
    bool has_root;                        /* a directory, which may be missing; buckets have none */
    /* Touches no network. `props` have been checked (props.h) and last as long as the mount. So does
     * *display: the URI without user and password, for messages. */
    int (*open)(const char *uri, const struct gfs_props *props, const struct gfs_ufs_limits *limits,
                void **mount, const char **display, struct gfs_err *err);
    /* As gfs_ufs_pin. NULL: the URI says all. */
    int (*pin)(void *mount, struct gfs_props *added, struct gfs_err *err);
    /* As gfs_ufs_shell_of; *out is empty. May be NULL. */
    void (*shell)(const void *mount, struct gfs_ufs_shell *out);
    int (*stat)(void *mount, const char *path, struct gfs_ufs_stat *out, struct gfs_err *err);
    int (*list)(void *mount, const char *path, struct gfs_ufs_listing *out, struct gfs_err *err);
    /* NULL: the origin shows no symbolic links. */
    int (*link)(void *mount, const char *path, char out[GFS_UFS_PATH_MAX], struct gfs_err *err);
    int (*read)(void *mount, const struct gfs_ufs_range *range, char *buffer,
                char version_out[GFS_UFS_VERSION_MAX + 1], struct gfs_err *err);
    /* How many reads are worth running at the same time. NULL: any number. */
    uint32_t (*parallel)(const void *mount);
    struct gfsi_ufs_abilities *(*abilities)(void *mount);
    void (*cancel)(void *mount); /* operations in progress and later ones: GFS_ECANCELLED, soon */
    void (*close)(void *mount);
};

#define GFSI_UFS_TOLD 256

struct gfs_ufs {
    const struct gfsi_ufs_driver *driver;
    const char *scheme;
    struct gfs_props *props;
    void *mount; /* the driver's */
    const char *display;
    /* Directories with names that can't be shown, by hash, of which the log has a line. */
    uint64_t told[GFSI_UFS_TOLD];
};

/* Every component must be valid, so that no path leads a driver out of its mount. */
int gfsi_ufs_check_path(const char *path, struct gfs_err *err);

/* The result of an operation below the root. An origin's directory can be missing for a while: its disk is not mounted, or
 * its server is being changed. Then no name is there, and none was deleted: UNAVAILABLE instead of NOT_FOUND. */
int gfsi_ufs_believe(struct gfs_ufs *ufs, int rc, struct gfs_err *err);
/* Before a write that makes its parents. HDFS would make a missing root too, and every name would count as deleted. In a
 * directory, an overwrite would take its object for deleted by another tool. */
int gfsi_ufs_check_root(struct gfs_ufs *ufs, struct gfs_err *err);

/* Ends the message for a mount whose prefix has no objects. */
#define GFSI_UFS_NO_ROOT_REMEDY ": create that directory, or correct the URI"

extern const struct gfsi_ufs_driver gfsi_ufs_web;
extern const struct gfsi_ufs_driver gfsi_ufs_local;
extern const struct gfsi_ufs_driver gfsi_ufs_s3;
extern const struct gfsi_ufs_driver gfsi_ufs_hdfs;
extern const struct gfsi_ufs_driver gfsi_ufs_hub;
extern const struct gfsi_ufs_driver gfsi_ufs_azure;
extern const struct gfsi_ufs_driver gfsi_ufs_gcs;

/* Whether a gs:// mount has an HMAC key, which only the S3 protocol takes. `given` is not checked, and may be NULL. */
bool gfsi_gcs_has_hmac_key(const struct gfs_props *given);

/* ---- listings ---- */

struct gfs_ufs_listing {
    struct gfs_ufs_entry *entries; /* type 0: gone, dropped by finish */
    size_t count;
    size_t cap;
    size_t skipped;  /* names that no file system can hold */
    bool with_temps; /* also those that begin with GFSI_UFS_TEMP_PREFIX */
    size_t temps;    /* of these were left out, of all pages */
    struct gfs_arena names;
    size_t given;                     /* entries that have gone to pages.page */
    struct gfs_ufs_pages pages;       /* drivers with exact versions need not ask its `doubt` */
    struct gfs_ufs_access access;     /* of the directory itself */
    struct gfs_map given_directories; /* of an exact listing, by the hash of the name */
};

struct gfs_ufs_listing *gfsi_ufs_listing_new(void); /* NULL when out of memory */

/* Drops all entries. */
void gfsi_ufs_listing_clear(struct gfs_ufs_listing *listing);

/* Hands over what a long listing has so far, and clears it; nothing happens when the caller wants the
 * whole. `below` as in struct gfs_ufs_pages. What is added after the last call is the last part. */
int gfsi_ufs_listing_give(struct gfs_ufs_listing *listing, const char *below, struct gfs_err *err);

/* Adds an entry; copies the name. GFS_ERANGE over `max` entries, those given included. A name that no file system can
 * hold is counted as skipped and is no error. */
int gfsi_ufs_listing_add(struct gfs_ufs_listing *listing, size_t max, const char *name,
                         const struct gfs_ufs_stat *stat);
/* The same for a symbolic link, which leads to `link`. */
int gfsi_ufs_listing_add_link(struct gfs_ufs_listing *listing, size_t max, const char *name,
                              const struct gfs_ufs_stat *stat, const char *link);

/* Orders by name and keeps one entry of each name: a directory, or all below it would be out of
 * reach; else the entry that tells the most. */
void gfsi_ufs_listing_finish(struct gfs_ufs_listing *listing);

/* "path/name", or "name" in the mount's root. False when that is too long. */
bool gfsi_ufs_join(char out[GFS_UFS_PATH_MAX], const char *path, const char *name);

/* Whether a row of an index page and an exact time can mean the same moment. The page does not name
 * its time zone: whole quarters of an hour up to 14 h may lie between them. */
bool gfsi_ufs_row_time_matches(int64_t row_ms, uint32_t granularity_ms, int64_t exact_ms);

/* For drivers that parse XML or HTML, when they open a mount: libxml2 wants it once, before threads use
 * it at the same time. */
void gfsi_ufs_xml_init(void);

/* ---- what drivers that write share ---- */

/* Origins that have files get a new one under such a name, beside the one that it then replaces. A writer
 * that is killed leaves it behind. Listings leave it out. */
#define GFSI_UFS_TEMP_PREFIX ".goosefs-new-"
#define GFSI_UFS_TEMP_MAX    (sizeof(GFSI_UFS_TEMP_PREFIX) + 32) /* with NUL */

/* An empty object that keeps a directory and its attributes where no marker can, as at a bucket's root. Listings hide it, also
 * those of earlier releases. */
#define GFSI_UFS_PLACEHOLDER GFSI_UFS_TEMP_PREFIX "directory"

bool gfsi_ufs_is_temp(const char *name);
/* Whether gfsi_ufs_temp_name could have made the name: a user's file may only begin like one. */
bool gfsi_ufs_is_own_temp(const char *name);
void gfsi_ufs_random_hex(char out[33]);
void gfsi_ufs_temp_name(char out[GFSI_UFS_TEMP_MAX]);

/* Files have an attribute that tells which write made them, and the version that it made: others may have changed
 * them since. A repeat of the write knows its own file by it. */
#define GFSI_UFS_MADE_BY "user.goosefs.write"
#define GFSI_UFS_MADE_BY_MAX                                                                       \
    (GFS_UFS_WRITE_ID_MAX + GFS_UFS_VERSION_MAX + 2) /* its value, with NUL */

void gfsi_ufs_made_by(const struct gfs_ufs_target *target, const char *version,
                      char out[GFSI_UFS_MADE_BY_MAX]);
/* The id in such a value, if the file still has the version that the write made; else `id` stays as it is. */
void gfsi_ufs_maker_of(const char *made_by, const char *version, char id[GFS_UFS_WRITE_ID_MAX + 1]);

/* Whether a target's condition holds for the version that is there (NULL: no object): 0, or the error that
 * names both. `shown` is the object in messages. */
int gfsi_ufs_check_replaces(const char *shown, const char *replaces, const char *version,
                            struct gfs_err *err);

/* ---- copy.c ---- */

/* A range of one version of an object, as the source of a write. */
struct gfsi_ufs_reader {
    const struct gfsi_ufs_driver *driver;
    void *mount;
    const char *path;
    const char *version;
    uint64_t size;  /* of the object */
    uint64_t first; /* where the source begins in the object */

    struct gfs_buf chunk; /* read ahead; the caller ends it with gfs_buf_fini */
    uint64_t chunk_at;
};

/* `reader` has its first group of fields set, and outlives the source. */
struct gfs_ufs_source gfsi_ufs_reader_source(struct gfsi_ufs_reader *reader, uint64_t length);

/* For gfs_ufs_copy_to. `to` has an id. `as_is`: the copy keeps the source's attributes, and may be a hard link. */
int gfsi_ufs_copy_through(struct gfs_ufs *ufs, const char *from, const char *version,
                          const struct gfs_ufs_target *to, bool as_is, char *version_out,
                          struct gfs_err *err);

/* ---- files and secrets of this machine ---- */

/* Opens `path` below the directory `root`; no symbolic link leads out of it (EACCES). `resolve` has further rules, as
 * openat2(2) has them. Returns the descriptor or -errno. */
int gfsi_ufs_open_beneath(const char *root, const char *path, int flags, uint64_t resolve);

#define GFSI_SECRET_MAX 4096 /* bytes of one value, without NUL */

/* Whether it has the form "${file:PATH}". */
bool gfsi_ufs_secret_is_reference(const char *value);

/* The text of the file that `value` refers to, as it is now; else `value` itself. */
int gfsi_ufs_secret_text(const char *value, char out[GFSI_SECRET_MAX + 1], struct gfs_err *err);

#endif
