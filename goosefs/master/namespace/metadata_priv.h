/* Metadata that the origin lacks: modes, owners, times, and the objects of hard links.
 * docs/decisions/053-posix-attributes-in-buckets.md
 *
 *   meta  "metadata/", id be64                        -> the attributes of an inode have changed
 *         "metadata/", id be64, parent id be64, name  -> the object of this further name is missing or old
 *         both: last index, first index, time of the first, whether mode or owner have changed; be64 each
 *   link  the key of ns_link.c                        -> nothing: the origin has no object under the name. Else the
 *         version id of the bytes, be64, and the object's version; without the latter while a copy is under way
 *
 * Masters of earlier releases keep none of this. So nothing here takes an inode id or changes the result of an entry. */
#ifndef GFSI_METADATA_PRIV_H
#define GFSI_METADATA_PRIV_H

#include "namespace/ns_priv.h"

/* From here on, ids name the objects of removed hard links. */
#define GFSI_LINK_OBJECT_IDS (UINT64_C(1) << 62)

struct gfsi_master_metadata {
    uint64_t inode_id;
    uint64_t parent_id; /* with `name`: a further name; 0: the inode itself */
    char name[GFSI_NAME_MAX + 1];
    uint64_t index;       /* of the last change ... */
    uint64_t first_index; /* ... and of the first that the origin lacks */
    int64_t first_ms;     /* by the leader's wall clock */
    bool access;          /* mode or owner are among the changes */
};

/* Replaces *at by the next one in the order of ids; begin with all zero. 1, 0 at the end, or IO. */
int gfsi_master_view_next_metadata(struct gfsi_master_view *view, struct gfsi_master_metadata *at);
/* Fills in the rest for the first three fields. NOENT: the origin lacks nothing of it. */
int gfsi_master_view_metadata(struct gfsi_master_view *view, struct gfsi_master_metadata *at);

/* The inode, under the name that `of` means. NOENT: it is gone. */
int gfsi_master_view_metadata_inode(struct gfsi_master_view *view,
                                    const struct gfsi_master_metadata *of,
                                    struct gfsi_master_inode *out);
/* Whether the origin has an inode, and the directories above it, where readers see them, and nothing else under its name.
 * 1 or 0. */
int gfsi_master_view_is_in_place(struct gfsi_master_view *view,
                                 const struct gfsi_master_inode *inode);

#define GFSI_LINK_NO_OBJECT "-" /* as a version: the origin has refused the first copy */
/* As a version id: the object is that of a removed file, and the first copy replaces it. */
#define GFSI_LINK_OTHER_BYTES UINT64_MAX

struct gfsi_master_link_object {
    uint64_t version_id;                /* of the file when it was copied */
    char version[GFSI_VERSION_MAX + 1]; /* "": a copy has begun */
};

/* The series (struct gfsi_master_expected) of a name that has this object of file `id`. It shows the leader that a rename to the
 * name has nothing to copy, as when the file's first name was removed. */
uint64_t gfsi_master_link_series(uint64_t id, const struct gfsi_master_link_object *object);

/* Whether an object with `version` under a further name is another tool's. Not while the file or the name has unsaved changes: the
 * version may be write-back's own. */
bool gfsi_master_view_link_is_replaced(struct gfsi_master_view *view,
                                       const struct gfsi_master_inode *link, const char *version);

/* What the origin has under the further name of `link`. NOENT: nothing. */
int gfsi_master_view_link_object(struct gfsi_master_view *view,
                                 const struct gfsi_master_inode *link,
                                 struct gfsi_master_link_object *out);

/* Goes on in the further names of all files, behind the one in *at; begin with all zero. 1: there is one, and *out_lacks says
 * whether it is on a writable mount, has no object and is not on the list, as earlier releases leave it. 0 at the end, or IO. */
int gfsi_master_view_next_any_link(struct gfsi_master_view *view, struct gfsi_master_metadata *at,
                                   bool *out_lacks);

#endif
