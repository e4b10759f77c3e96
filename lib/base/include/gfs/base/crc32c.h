/* CRC-32C (Castagnoli, RFC 3720 appendix B.4). */
#ifndef GFS_BASE_CRC32C_H
#define GFS_BASE_CRC32C_H

#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

/* Continues `crc` (0 to begin) over the bytes. Thread: any. */
uint32_t gfs_crc32c(uint32_t crc, const void *data, size_t len);

/* So many zero bytes bring a register back to its value. */
#define GFS_CRC32C_PERIOD UINT64_C(0x7FFFFFFF)

/* Of `a` followed by `b`, which has `b_len` bytes. */
uint32_t gfs_crc32c_join(uint32_t a, uint32_t b, uint64_t b_len);

/* The portable form, which the other one is tested against. */
uint32_t gfs_crc32c_portable(uint32_t crc, const void *data, size_t len);

#ifdef __cplusplus
}
#endif
#endif
