/* The answer to GetObjectTagging: <Tagging><TagSet><Tag><Key/><Value/></Tag>...</TagSet></Tagging>. */
#include "s3/attributes.h"
#include "s3/xml_tree.h"

static int append_text(const xmlNode *node, struct gfs_buf *out)
{
    xmlChar *text = xmlNodeGetContent(node);
    int rc = text != NULL ? gfsi_url_encode_value(out, (const char *)text) : GFS_ENOMEM;

    xmlFree(text);
    return rc;
}

static int append_tag(const xmlNode *tag, struct gfs_buf *out)
{
    const xmlNode *key = gfsi_s3_xml_child(tag, "Key");
    const xmlNode *value = gfsi_s3_xml_child(tag, "Value");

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
    const xmlNode *root = NULL;
    xmlDoc *doc = gfsi_s3_xml_parse(xml, len, "Tagging", &root);
    const xmlNode *set = doc != NULL ? gfsi_s3_xml_child(root, "TagSet") : NULL;
    int rc = doc != NULL ? 0 : GFS_EPROTO;

    for (const xmlNode *tag = set != NULL ? set->children : NULL; rc == 0 && tag != NULL;
         tag = tag->next) {
        rc = gfsi_s3_xml_is(tag, "Tag") ? append_tag(tag, out) : 0;
    }
    xmlFreeDoc(doc);
    return rc;
}
