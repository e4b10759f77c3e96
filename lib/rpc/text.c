/* Text fields of a request as they were on the wire. protobuf-c hands out C strings, of which only the
 * part before a NUL can be seen: a check of the name "a" would let "a\0b" pass. The specification of
 * proto3 also wants UTF-8, but names of files are bytes, so only some servers insist on it. */
#include "rpc_priv.h"

#include <string.h>

#include <gfs/base/str.h>

#define DEPTH_MAX 32 /* messages in messages; no message of ours comes near */

struct reader {
    const uint8_t *at, *end;
    bool utf8;
};

static bool read_varint(struct reader *r, uint64_t *out)
{
    uint64_t value = 0;

    for (unsigned shift = 0; shift < 64 && r->at < r->end; shift += 7) {
        const uint8_t byte = *r->at++;

        value |= (uint64_t)(byte & 0x7f) << shift;
        if ((byte & 0x80) == 0) {
            *out = value;
            return true;
        }
    }
    return false;
}

static bool skip(struct reader *r, uint64_t len)
{
    if (len > (uint64_t)(r->end - r->at)) {
        return false;
    }
    r->at += len;
    return true;
}

/* Control bytes are text (a secret may hold lines), NUL is not. */
static bool is_text(const uint8_t *bytes, size_t len, bool utf8)
{
    size_t start = 0;

    if (!utf8) {
        return memchr(bytes, 0, len) == NULL;
    }
    for (size_t i = 0; i <= len; i++) {
        const bool control = i < len && (bytes[i] < 0x20 || bytes[i] == 0x7f);

        if (i < len && bytes[i] == 0) {
            return false;
        }
        if (i == len || control) {
            if (!gfs_utf8_valid((const char *)bytes + start, i - start)) {
                return false;
            }
            start = i + 1;
        }
    }
    return true;
}

static bool check(const ProtobufCMessageDescriptor *descriptor, struct reader r, unsigned depth,
                  const char **out_field)
{
    while (r.at < r.end) {
        const ProtobufCFieldDescriptor *field;
        const uint8_t *start;
        uint64_t tag, len = 0;

        /* protobuf-c keeps a field 0 whose tag is padded, and packs it into a message that it can't unpack. */
        if (!read_varint(&r, &tag) || tag >> 3 == 0) {
            return false;
        }
        switch (tag & 7) {
        case 0:
            if (!read_varint(&r, &len)) {
                return false;
            }
            continue;
        case 1: len = 8; break;
        case 5: len = 4; break;
        case 2:
            if (!read_varint(&r, &len)) {
                return false;
            }
            break;
        default: return false; /* groups are no part of proto3 */
        }
        start = r.at;
        if (!skip(&r, len)) {
            return false;
        }

        field = protobuf_c_message_descriptor_get_field(descriptor, (unsigned)(tag >> 3));
        if ((tag & 7) != 2 || field == NULL) {
            continue;
        }
        if (field->type == PROTOBUF_C_TYPE_STRING && !is_text(start, (size_t)len, r.utf8)) {
            *out_field = field->name;
            return false;
        }
        if (field->type == PROTOBUF_C_TYPE_MESSAGE &&
            (depth == DEPTH_MAX ||
             !check(field->descriptor, (struct reader){start, start + len, r.utf8}, depth + 1,
                    out_field))) {
            return false;
        }
    }
    return true;
}

bool gfsi_rpc_text_check(const ProtobufCMessageDescriptor *descriptor, const uint8_t *bytes,
                         size_t len, bool utf8, const char **out_field)
{
    *out_field = NULL;
    /* Most requests have no byte that is 0, and nothing more to look at. */
    return (!utf8 && (len == 0 || memchr(bytes, 0, len) == NULL)) ||
           check(descriptor, (struct reader){bytes, bytes + len, utf8}, 0, out_field);
}
