#include "s3/xml_tree.h"

#include <limits.h>
#include <string.h>

#include <libxml/parser.h>

xmlDoc *gfsi_s3_xml_parse(const char *xml, size_t len, const char *name, const xmlNode **root)
{
    while (len > 0 && (*xml == ' ' || *xml == '\n')) {
        xml++;
        len--;
    }

    xmlDoc *doc = len == 0 || len > INT_MAX
                      ? NULL
                      : xmlReadMemory(xml, (int)len, NULL, NULL,
                                      XML_PARSE_NONET | XML_PARSE_NOERROR | XML_PARSE_NOWARNING);

    /* No store sends a document type. It could declare entities that grow without end. */
    if (doc == NULL || doc->intSubset != NULL || !gfsi_s3_xml_is(xmlDocGetRootElement(doc), name)) {
        xmlFreeDoc(doc);
        return NULL;
    }
    *root = xmlDocGetRootElement(doc);
    return doc;
}

bool gfsi_s3_xml_is(const xmlNode *node, const char *name)
{
    return node != NULL && node->type == XML_ELEMENT_NODE &&
           strcmp((const char *)node->name, name) == 0;
}

const xmlNode *gfsi_s3_xml_child(const xmlNode *parent, const char *name)
{
    const xmlNode *node = parent->children;

    while (node != NULL && !gfsi_s3_xml_is(node, name)) {
        node = node->next;
    }
    return node;
}

void gfsi_s3_xml_escape(const char *text, size_t len, struct gfs_buf *out)
{
    for (const char *p = text; p < text + len; p++) {
        if (strchr("<>&\"'", *p) != NULL) {
            gfs_buf_printf(out, "&#%d;", *p);
        } else {
            gfs_buf_append(out, p, 1);
        }
    }
}
