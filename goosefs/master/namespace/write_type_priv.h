/* Write types between users. The attribute of an inode weakens the type of a file below it only if the inode belongs to root, or
 * if the file and all directories in between belong to the inode's owner. It strengthens the type of every file. */
#ifndef GFSI_WRITE_TYPE_PRIV_H
#define GFSI_WRITE_TYPE_PRIV_H

#include "namespace/ns_priv.h"

/* The owner of no inode. The files of this owner have the strongest type that any file in a directory inherits. */
#define GFSI_STRANGER ((struct gfsi_master_str){"-", 1})

/* The type that a file of `owner` inherits in the directory. */
enum gfsi_master_write_type gfsi_master_view_write_type_in(struct gfsi_master_view *view,
                                                           const struct gfsi_master_inode *dir,
                                                           struct gfsi_master_str owner,
                                                           enum gfsi_master_write_type otherwise);

/* Whether a move of `inode` between the directories weakens the type of something that belongs to another user than `mover`.
 * 1, 0 or an error. A large tree counts as having such files. */
int gfsi_master_view_move_weakens(struct gfsi_master_view *view,
                                  const struct gfsi_master_inode *inode,
                                  const struct gfsi_master_inode *from,
                                  const struct gfsi_master_inode *to, struct gfsi_master_str mover,
                                  enum gfsi_master_write_type otherwise);

#endif
