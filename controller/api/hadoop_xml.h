/* The properties of one Hadoop configuration file, such as hdfs-site.xml.
 *
 * Unlike an XML parser, the reader reports a mistake and continues, so a stray '&' in a description does not take a data
 * set down. It opens no file and no URL. */
#ifndef GFS_CONTROLLER_API_HADOOP_XML_H
#define GFS_CONTROLLER_API_HADOOP_XML_H

#include <stdbool.h>

#include <gfs/base/arena.h>

struct gfsi_hadoop_property {
    const char *name;  /* trimmed */
    const char *value; /* not trimmed; NULL: none */
    bool final;
    int line;
    struct gfsi_hadoop_property *next;
};

struct gfsi_hadoop_file {
    const char *name;
    struct gfsi_hadoop_property *properties; /* in file order, with duplicates */
    const char *problem;                     /* the first one; NULL: none */
    int problem_line;
};

/* Fills in all of `file` but its name, with memory of `arena`. GFS_ENOMEM. */
int gfsi_hadoop_parse(const char *xml, struct gfs_arena *arena, struct gfsi_hadoop_file *file);

#endif
