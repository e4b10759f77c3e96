/* The parser of an object's tags on arbitrary answers: the result is safe in a header. */
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "s3/attributes.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct gfs_buf tags gfs_auto_buf;

    gfs_buf_init(&tags, 4096);
    gfsi_ufs_xml_init();
    if (gfsi_s3_tags_read((const char *)data, size, &tags) == 0 &&
        strspn(gfs_buf_str(&tags), GFSI_URL_ALNUM "-._~%&=") != tags.len) {
        abort();
    }
    return 0;
}
