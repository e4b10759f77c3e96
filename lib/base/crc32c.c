#include <gfs/base/crc32c.h>

#include <string.h>

#if defined(__x86_64__)
#include <nmmintrin.h>
#elif defined(__aarch64__)
#include <arm_acle.h>
#include <sys/auxv.h>
#endif

#define POLYNOMIAL UINT32_C(0x82F63B78) /* reflected */

uint32_t gfs_crc32c_portable(uint32_t crc, const void *data, size_t len)
{
    const unsigned char *p = data;

    crc = ~crc;
    for (size_t i = 0; i < len; i++) {
        crc ^= p[i];
        for (int bit = 0; bit < 8; bit++) {
            crc = (crc >> 1) ^ (POLYNOMIAL & (0U - (crc & 1U)));
        }
    }
    return ~crc;
}

/* A register is a polynomial over GF(2) whose highest power is in the lowest bit. The product of two, modulo that of
 * the checksum. `a` is not 0. */
static uint32_t multiply(uint32_t a, uint32_t b)
{
    uint32_t product = 0;

    for (uint32_t bit = UINT32_C(1) << 31; a != 0; bit >>= 1) {
        product ^= (a & bit) != 0 ? b : 0;
        a &= ~bit;
        b = (b >> 1) ^ (POLYNOMIAL & (0U - (b & 1U)));
    }
    return product;
}

/* Each bit behind `a` multiplies its register by x. */
uint32_t gfs_crc32c_join(uint32_t a, uint32_t b, uint64_t b_len)
{
    /* x to the power of the bits in 1, 2, 4, ... bytes. */
    static const uint32_t powers[] = {
        0x00800000, 0x00008000, 0x82F63B78, 0x6EA2D55C, 0x18B8EA18, 0x510AC59A, 0xB82BE955,
        0xB8FDB1E7, 0x88E56F72, 0x74C360A4, 0xE4172B16, 0x0D65762A, 0x35D73A62, 0x28461564,
        0xBF455269, 0xE2EA32DC, 0xFE7740E6, 0xF946610B, 0x3C204F8F, 0x538586E3, 0x59726915,
        0x734D5309, 0xBC1AC763, 0x7D0722CC, 0xD289CABE, 0xE94CA9BC, 0x05B74F3F, 0xA51E1F42,
        0x40000000, 0x20000000, 0x08000000};
    uint64_t n = b_len % GFS_CRC32C_PERIOD;

    for (size_t i = 0; n > 0; i++, n >>= 1) {
        a = (n & 1) != 0 ? multiply(powers[i], a) : a;
    }
    return a ^ b;
}

#if defined(__x86_64__)

#define LANE       ((size_t)4096)
#define LANE_SHIFT UINT32_C(0x35D73A62) /* x to the power of the bits in a lane */

static uint64_t word_at(const unsigned char *p)
{
    uint64_t word;

    memcpy(&word, p, sizeof(word));
    return word;
}

__attribute__((target("sse4.2"))) static uint32_t crc32c_sse42(uint32_t crc, const void *data,
                                                               size_t len)
{
    const unsigned char *p = data;
    uint64_t state = ~crc;

    /* The instruction takes three cycles, and one can begin in each cycle. */
    for (; len >= 3 * LANE; len -= 3 * LANE, p += 3 * LANE) {
        uint64_t second = 0;
        uint64_t third = 0;

        for (size_t i = 0; i < LANE; i += 8) {
            state = _mm_crc32_u64(state, word_at(p + i));
            second = _mm_crc32_u64(second, word_at(p + LANE + i));
            third = _mm_crc32_u64(third, word_at(p + 2 * LANE + i));
        }
        state = multiply(LANE_SHIFT, (uint32_t)state) ^ second;
        state = multiply(LANE_SHIFT, (uint32_t)state) ^ third;
    }
    for (; len >= 8; len -= 8, p += 8) {
        state = _mm_crc32_u64(state, word_at(p));
    }
    for (; len > 0; len--, p++) {
        state = _mm_crc32_u8((uint32_t)state, *p);
    }
    return ~(uint32_t)state;
}

uint32_t gfs_crc32c(uint32_t crc, const void *data, size_t len)
{
    return __builtin_cpu_supports("sse4.2") ? crc32c_sse42(crc, data, len)
                                            : gfs_crc32c_portable(crc, data, len);
}

#elif defined(__aarch64__)

__attribute__((target("+crc"))) static uint32_t crc32c_armv8(uint32_t crc, const void *data,
                                                             size_t len)
{
    const unsigned char *p = data;

    crc = ~crc;
    for (; len >= 8; len -= 8, p += 8) {
        uint64_t word;

        memcpy(&word, p, sizeof(word));
        crc = __crc32cd(crc, word);
    }
    for (; len > 0; len--, p++) {
        crc = __crc32cb(crc, *p);
    }
    return ~crc;
}

uint32_t gfs_crc32c(uint32_t crc, const void *data, size_t len)
{
    return (getauxval(AT_HWCAP) & HWCAP_CRC32) != 0 ? crc32c_armv8(crc, data, len)
                                                    : gfs_crc32c_portable(crc, data, len);
}

#else

uint32_t gfs_crc32c(uint32_t crc, const void *data, size_t len)
{
    return gfs_crc32c_portable(crc, data, len);
}

#endif
