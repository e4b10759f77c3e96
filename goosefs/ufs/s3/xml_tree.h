/* Small XML documents of a store: reading them as a tree, and escaping text for them. */
#ifndef GFSI_S3_XML_TREE_H
#define GFSI_S3_XML_TREE_H

#include <stdbool.h>

#include <libxml/tree.h>

#include <gfs/base/buf.h>

/* NULL unless it is a whole document whose root element has this name. Blanks may precede it. Free it with xmlFreeDoc. */
xmlDoc *gfsi_s3_xml_parse(const char *xml, size_t len, const char *name, const xmlNode **root);

/* Whether `node` (may be NULL) is an element of this name. */
bool gfsi_s3_xml_is(const xmlNode *node, const char *name);

/* The first such element below `parent`; NULL: none. */
const xmlNode *gfsi_s3_xml_child(const xmlNode *parent, const char *name);

void gfsi_s3_xml_escape(const char *text, size_t len, struct gfs_buf *out);

#endif
