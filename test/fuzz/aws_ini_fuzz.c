/* The reader of ~/.aws on arbitrary files: every setting has a section, and none spans lines. */
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "aws/ini.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct gfsi_aws_ini ini = {0};

    if (gfsi_aws_ini_parse(size > 0 ? (const char *)data : "", size, "file", &ini, NULL) < 0) {
        return 0;
    }
    for (size_t i = 0; i < ini.n; i++) {
        const struct gfsi_aws_ini_entry *e = &ini.entries[i];

        if (e->section == NULL || strpbrk(e->value, "\r\n") != NULL ||
            (i > 0 && e->line <= ini.entries[i - 1].line) ||
            (i < 16 && gfsi_aws_ini_find(&ini, "", e->section, e->parent, e->key) < e)) {
            abort();
        }
    }
    gfsi_aws_ini_find(&ini, "profile", "a b", "s3", "endpoint_url");
    gfsi_aws_ini_fini(&ini);
    return 0;
}
