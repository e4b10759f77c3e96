/* The values of scalars. Their types follow the rules of go-yaml v2, which kubectl uses: YAML 1.1 without base 60 and dates. */
#include <errno.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/auto.h>
#include <gfs/base/str.h>

#include "yaml_priv.h"

#define STANDARD_TAG "tag:yaml.org,2002:"
#define DIGITS       "0123456789"

/* `words` has a blank behind each word. */
static bool is_among(const char *text, const char *words)
{
    size_t len = strlen(text);

    for (; *words != '\0'; words = strchr(words, ' ') + 1) {
        if (strcspn(words, " ") == len && strncmp(words, text, len) == 0) {
            return true;
        }
    }

    return false;
}

static const char *skip_sign(const char *text)
{
    return text + (text[0] == '+' || text[0] == '-');
}

/* 10, 010, 0o10, 0x10 or 0b10, with a sign. */
static bool parse_integer(const char *text, double *approximate, json_int_t *exact, bool *fits)
{
    static const struct {
        const char *letters, *digits;
        int base;
    } prefixes[] = {{"xX", DIGITS "abcdefABCDEF", 16}, {"oO", "01234567", 8}, {"bB", "01", 2}};
    const char *number = skip_sign(text);
    const char *digits = number[0] == '0' ? "01234567" : DIGITS;
    int base = number[0] == '0' ? 8 : 10;
    bool negative = text[0] == '-';

    for (size_t i = 0; base == 8 && number[1] != '\0' && i < 3; i++) {
        if (strchr(prefixes[i].letters, number[1]) != NULL) {
            digits = prefixes[i].digits;
            base = prefixes[i].base;
            number += 2;
            break;
        }
    }
    if (number[0] == '\0' || number[strspn(number, digits)] != '\0') {
        return false;
    }

    errno = 0;

    uint64_t magnitude = strtoull(number, NULL, base);

    *fits = magnitude <= (uint64_t)INT64_MAX + negative;
    *exact = (json_int_t)(negative ? 0 - magnitude : magnitude);
    *approximate = (double)magnitude;
    return errno == 0 && (*fits || number == text || text[0] == '0');
}

static bool parse_float(const char *text, double *out)
{
    char *end = NULL;

    if (text[strspn(text, DIGITS "+-.eE")] != '\0') {
        return false;
    }

    *out = strtod(text, &end);
    return end != text && *end == '\0' && isfinite(*out);
}

/* A number, or else the string. NULL when out of memory. */
static json_t *number_or_string(const char *text)
{
    char *bare gfs_auto_free = strdup(text);
    json_int_t exact = 0;
    double real = 0;
    bool fits = false;
    size_t len = 0;

    if (bare == NULL) {
        return NULL;
    }
    for (const char *c = text; *c != '\0'; c++) {
        if (*c != '_' || text[0] == '.') {
            bare[len++] = *c;
        }
    }
    bare[len] = '\0';

    if (parse_integer(bare, &real, &exact, &fits)) {
        return fits ? json_integer(exact) : json_real(real);
    }
    if (!parse_float(bare, &real)) {
        return json_string(text);
    }

    /* kubectl sends JSON, in which Go writes 3.0 and 1e3 as integers. */
    bool whole = real > -0x1p53 && real < 0x1p53 && (double)(json_int_t)real == real;

    return whole ? json_integer((json_int_t)real) : json_real(real);
}

static json_t *implicit_value(const char *text)
{
    if (text[0] == '\0' || is_among(text, "~ null Null NULL ")) {
        return json_null();
    }
    if (is_among(text, "true True TRUE yes Yes YES y Y on On ON ")) {
        return json_true();
    }
    if (is_among(text, "false False FALSE no No NO n N off Off OFF ")) {
        return json_false();
    }

    return strchr(DIGITS "+-.", text[0]) != NULL ? number_or_string(text) : json_string(text);
}

static bool has_type(const json_t *value, const char *type)
{
    return strcmp(type, "null") == 0   ? json_is_null(value)
           : strcmp(type, "bool") == 0 ? json_is_boolean(value)
           : strcmp(type, "int") == 0  ? json_is_integer(value)
                                       : json_is_number(value);
}

int gfsi_yaml_resolve(const char *text, const char *tag, bool plain, json_t **out,
                      struct gfs_err *err)
{
    bool standard = tag != NULL && gfs_str_has_prefix(tag, STANDARD_TAG);
    const char *type = standard ? tag + strlen(STANDARD_TAG) : "";
    bool typed = is_among(type, "null bool int float ");
    bool implicit = typed || (tag == NULL && plain);

    if (strcmp(type, "binary") == 0) {
        return gfs_err_set(err, GFS_EINVAL, "!!binary is not supported: write the text itself");
    }
    if (implicit &&
        (is_among(skip_sign(text), ".inf .Inf .INF ") || is_among(text, ".nan .NaN .NAN "))) {
        return gfs_err_set(err, GFS_EINVAL, "JSON has no number %s: put it in quotes", text);
    }

    json_t *value = implicit ? implicit_value(text) : json_string(text);

    if (value == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    if (typed && !has_type(value, type)) {
        json_decref(value);
        return gfs_err_set(err, GFS_EINVAL, "the value does not match its tag !!%s", type);
    }

    *out = value;
    return 0;
}

/* YAML 1.2.2, 8.1.3. What `len` leaves behind the last line are the line ends that chomping keeps. */
void gfsi_yaml_refold(const char *raw, const char *wrong, char *out, size_t len)
{
    const char *first = raw + strspn(raw, " \n");
    const char *kept = wrong + strspn(wrong, " \n");
    size_t indent = 0;
    size_t breaks = 0;
    size_t used = 0;
    bool may_join = false;

    /* The block's indentation is what libfyaml took from its first line. */
    for (; first > raw && first[-1] == ' '; first--) {
        if (kept > wrong && kept[-1] == ' ') {
            kept--;
        } else {
            indent++;
        }
    }

    memset(out, '\n', len);
    while (*raw != '\0') {
        size_t n = strcspn(raw, "\n");
        size_t blanks = strspn(raw, " ");

        if (blanks < indent && blanks < n) {
            break;
        }
        if (n > indent) {
            bool flush = raw[indent] != ' ' && raw[indent] != '\t';
            size_t gap = may_join && flush && breaks > 1 ? breaks - 1 : breaks;

            if (used + gap + n - indent > len) {
                break;
            }
            if (may_join && flush && breaks == 1) {
                out[used] = ' ';
            }
            memcpy(out + used + gap, raw + indent, n - indent);
            used += gap + n - indent;
            may_join = flush;
            breaks = 0;
        }
        breaks++;
        raw += n + (raw[n] != '\0');
    }
}
