/* The answer to GetObjectTagging: <Tagging><TagSet><Tag><Key/><Value/></Tag>...</TagSet></Tagging>. */
#include <limits.h>
#include <string.h>

#include <libxml/parser.h>
#include <libxml/tree.h>

#include "s3/attributes.h"

static bool is_element(const xmlNode *node, const char *name)
{
    return node != NULL && node->type == XML_ELEMENT_NODE &&
           strcmp((const char *)node->name, name) == 0;
}

static const xmlNode *child(const xmlNode *parent, const char *name)
{
    const xmlNode *node = parent->children;

    while (node != NULL && !is_element(node, name)) {
        node = node->next;
    }
    return node;
}

static int append_text(const xmlNode *node, struct gfs_buf *out)
{
    xmlChar *text = xmlNodeGetContent(node);
    int rc = text != NULL ? gfsi_url_encode_value(out, (const char *)text) : GFS_ENOMEM;

    xmlFree(text);
    return rc;
}

static int append_tag(const xmlNode *tag, struct gfs_buf *out)
{
    const xmlNode *key = child(tag, "Key");
    const xmlNode *value = child(tag, "Value");

    if (key == NULL) {
        return GFS_EPROTO;
    }
    gfs_buf_puts(out, out->len > 0 ? "&" : "");

    int rc = append_text(key, out);

    rc = rc < 0 ? rc : gfs_buf_puts(out, "=");
    return rc < 0 || value == NULL ? rc : append_text(value, out);
}

int gfsi_s3_tags_read(const char *xml, size_t len, struct gfs_buf *out)
{
    xmlDoc *doc = len > INT_MAX
                      ? NULL
                      : xmlReadMemory(xml, (int)len, NULL, NULL,
                                      XML_PARSE_NONET | XML_PARSE_NOERROR | XML_PARSE_NOWARNING);
    /* No store sends a document type. It could declare entities that grow without end. */
    const xmlNode *root = doc != NULL && doc->intSubset == NULL ? xmlDocGetRootElement(doc) : NULL;
    int rc = is_element(root, "Tagging") ? 0 : GFS_EPROTO;
    const xmlNode *set = rc == 0 ? child(root, "TagSet") : NULL;

    for (const xmlNode *tag = set != NULL ? set->children : NULL; rc == 0 && tag != NULL;
         tag = tag->next) {
        rc = is_element(tag, "Tag") ? append_tag(tag, out) : 0;
    }
    xmlFreeDoc(doc);
    return rc;
}
