#include "s3/delete_xml.h"

#include <string.h>

#include <libxml/xmlstring.h>

#include <gfs/base/err.h>

#include "s3/xml_tree.h"

/* XML 1.0 has no control characters, U+FFFE or U+FFFF. A store might trim blanks, or decode the key as it does a URL's. */
bool gfsi_s3_delete_takes(const char *key, const char *version)
{
    const size_t len = strlen(key);

    for (const char *p = key; *p != '\0'; p++) {
        if ((unsigned char)*p < ' ' || strchr("%+\\", *p) != NULL) {
            return false;
        }
    }
    return len > 0 && key[0] != ' ' && key[0] != '/' && key[len - 1] != ' ' &&
           xmlCheckUTF8((const xmlChar *)key) && strstr(key, "\xef\xbf") == NULL &&
           version[0] == '"' && strlen(version) > 2;
}

int gfsi_s3_delete_write(const struct gfsi_s3_delete_row *rows, size_t count, bool quoted,
                         struct gfs_buf *out)
{
    const size_t cut = quoted ? 0 : 1;

    gfs_buf_puts(out, "<Delete xmlns=\"http://s3.amazonaws.com/doc/2006-03-01/\">");
    for (size_t i = 0; i < count; i++) {
        gfs_buf_puts(out, "<Object><Key>");
        gfsi_s3_xml_escape(rows[i].key, strlen(rows[i].key), out);
        gfs_buf_puts(out, "</Key><ETag>");
        gfsi_s3_xml_escape(rows[i].version + cut, strlen(rows[i].version) - 2 * cut, out);
        gfs_buf_puts(out, "</ETag></Object>");
    }
    return gfs_buf_puts(out, "</Delete>");
}

/* NULL: there is no such element. The caller frees it with xmlFree. */
static char *text_of(const xmlNode *parent, const char *name)
{
    const xmlNode *node = gfsi_s3_xml_child(parent, name);

    return node != NULL ? (char *)xmlNodeGetContent(node) : NULL;
}

/* General purpose buckets say "PreconditionFailed", directory buckets "412 Precondition Failed". */
static enum gfsi_s3_delete_result result_of(const xmlNode *entry)
{
    char *code = text_of(entry, "Code");
    const enum gfsi_s3_delete_result result =
        code == NULL && gfsi_s3_xml_is(entry, "Deleted")       ? GFSI_S3_DELETED
        : code != NULL && strstr(code, "Precondition") != NULL ? GFSI_S3_MISMATCH
                                                               : GFSI_S3_NOT_DELETED;

    xmlFree(code);
    return result;
}

static void take_entry(const xmlNode *entry, struct gfsi_s3_delete_row *rows, size_t count)
{
    const enum gfsi_s3_delete_result result = result_of(entry);
    char *key = text_of(entry, "Key");

    for (size_t i = 0; key != NULL && i < count; i++) {
        if (strcmp(rows[i].key, key) == 0) {
            rows[i].result = rows[i].result == GFSI_S3_NO_RESULT || rows[i].result == result
                                 ? result
                                 : GFSI_S3_NOT_DELETED;
        }
    }
    xmlFree(key);
}

int gfsi_s3_delete_read(const char *xml, size_t len, struct gfsi_s3_delete_row *rows, size_t count)
{
    const xmlNode *root = NULL;
    xmlDoc *doc = gfsi_s3_xml_parse(xml, len, "DeleteResult", &root);

    for (size_t i = 0; i < count; i++) {
        rows[i].result = GFSI_S3_NO_RESULT;
    }
    if (doc == NULL) {
        return GFS_EPROTO;
    }
    for (const xmlNode *entry = root->children; entry != NULL; entry = entry->next) {
        if (gfsi_s3_xml_is(entry, "Deleted") || gfsi_s3_xml_is(entry, "Error")) {
            take_entry(entry, rows, count);
        }
    }
    xmlFreeDoc(doc);
    return 0;
}
