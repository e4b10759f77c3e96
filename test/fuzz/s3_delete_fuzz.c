/* The parser of a batch delete's result on arbitrary answers: a malformed one deletes nothing, and neither does one that does
 * not name the key. */
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include "driver.h"
#include "s3/delete_xml.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct gfsi_s3_delete_row rows[] = {
        {.key = "a", .result = GFSI_S3_DELETED},
        {.key = "b&c", .result = GFSI_S3_DELETED},
        {.key = "\x01", .result = GFSI_S3_DELETED}, /* XML can't name it */
    };

    gfsi_ufs_xml_init();

    const int rc = gfsi_s3_delete_read((const char *)data, size, rows, 3);

    if (rows[2].result != GFSI_S3_NO_RESULT ||
        (rc < 0 && (rows[0].result != GFSI_S3_NO_RESULT || rows[1].result != GFSI_S3_NO_RESULT))) {
        abort();
    }
    return 0;
}
