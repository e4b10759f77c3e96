#include "aws/ini.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define BLANKS      " \t"
#define ENTRIES_MAX 200000

struct parser {
    struct gfsi_aws_ini ini;
    size_t capacity;
    unsigned line;
    const char *section; /* NULL before the first one */
    bool has_setting;    /* the section has a top-level setting ... */
    size_t setting;      /* ... whose last one is this entry */
    size_t indent;       /* ... and is indented so far */
};

static char *trim(char *text)
{
    text += strspn(text, BLANKS);

    size_t len = strlen(text);

    while (len > 0 && strchr(BLANKS, text[len - 1]) != NULL) {
        text[--len] = '\0';
    }
    return text;
}

static bool is_comment(const char *text)
{
    return text[0] == '#' || text[0] == ';';
}

static bool is_quote(char c)
{
    return c == '"' || c == '\'';
}

/* Without quotes and trailing comment. '#' and ';' begin one only after a blank: keys of private
 * stores may contain them. */
static const char *clean_value(char *raw)
{
    char *value = raw + strspn(raw, BLANKS);
    char *close = is_quote(value[0]) ? strchr(value + 1, value[0]) : NULL;

    if (close != NULL) {
        const char *rest = close + 1 + strspn(close + 1, BLANKS);

        if (rest[0] == '\0' || is_comment(rest)) {
            *close = '\0';
            return value + 1;
        }
    }
    for (char *c = value + (value[0] != '\0'); *c != '\0'; c++) {
        if (is_comment(c) && strchr(BLANKS, c[-1]) != NULL) {
            *c = '\0';
            break;
        }
    }
    return trim(value);
}

/* The parsing functions return NULL, or what is wrong with the line. */
static const char *add(struct parser *p, const char *parent, const char *key, const char *value)
{
    if (p->ini.n == ENTRIES_MAX) {
        return "the file has more than 200,000 settings";
    }
    if (p->ini.n == p->capacity) {
        size_t capacity = p->capacity > 0 ? 2 * p->capacity : 32;
        void *grown = reallocarray(p->ini.entries, capacity, sizeof(*p->ini.entries));

        if (grown == NULL) {
            return "out of memory";
        }
        p->ini.entries = grown;
        p->capacity = capacity;
    }
    p->ini.entries[p->ini.n++] = (struct gfsi_aws_ini_entry){
        .section = p->section, .parent = parent, .key = key, .value = value, .line = p->line};
    return NULL;
}

static const char *parse_section(struct parser *p, char *text)
{
    char *close = strchr(text, ']');

    if (close == NULL) {
        return "the section's name has no closing ']'";
    }
    *close = '\0';

    const char *rest = trim(close + 1);

    if (rest[0] != '\0' && !is_comment(rest)) {
        return "there is text after the section's name";
    }
    p->section = trim(text + 1);
    p->has_setting = false;
    return add(p, "", NULL, "");
}

static const char *parse_setting(struct parser *p, const char *parent, char *text)
{
    char *separator = strpbrk(text, "=:");

    if (separator == NULL || separator == text) {
        return "expected NAME = VALUE or [SECTION]";
    }
    if (p->section == NULL) {
        return "a setting comes before the first section, such as [default]";
    }
    *separator = '\0';
    return add(p, parent, trim(text), clean_value(separator + 1));
}

/* Text that was pasted from a web page has no-break spaces around its words. */
static void replace_no_break_spaces(char *line)
{
    for (char *at = line; (at = strstr(at, "\xc2\xa0")) != NULL; at += 2) {
        if (at == line || strchr(BLANKS "=:", at[-1]) != NULL ||
            strchr(BLANKS "=:\xc2", at[2]) != NULL) {
            memset(at, ' ', 2);
        }
    }
}

static const char *parse_line(struct parser *p, char *line)
{
    size_t indent = strspn(line, BLANKS);
    char *text = line + indent;

    if (text[0] == '\0' || is_comment(text)) {
        return NULL;
    }
    if (text[0] == '[') {
        return parse_section(p, text);
    }
    if (p->has_setting && indent > p->indent) {
        struct gfsi_aws_ini_entry *above = &p->ini.entries[p->setting];

        above->multiline = true;
        return above->value[0] == '\0' && strchr(text, '=') != NULL
                   ? parse_setting(p, above->key, text)
                   : NULL;
    }
    p->has_setting = true;
    p->setting = p->ini.n;
    p->indent = indent;
    return parse_setting(p, "", text);
}

int gfsi_aws_ini_parse(const char *data, size_t len, const char *name, struct gfsi_aws_ini *out,
                       struct gfs_err *err)
{
    if (memchr(data, '\0', len) != NULL) {
        return gfs_err_set(err, GFS_EINVAL, "%s is not UTF-8 text: is it saved as UTF-16?", name);
    }

    struct parser p = {.ini = {.text = strndup(data, len), .size = len}};
    char *next = p.ini.text;
    const char *wrong = NULL;

    if (next == NULL) {
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }
    while (wrong == NULL && *next != '\0') {
        /* A byte order mark, also in the middle of files that were concatenated. */
        char *line = next + (strncmp(next, "\xef\xbb\xbf", 3) == 0 ? 3 : 0);
        char *end = line + strcspn(line, "\r\n");

        next = end + (end[0] == '\r' && end[1] == '\n' ? 2 : end[0] != '\0');
        *end = '\0';
        p.line++;
        replace_no_break_spaces(line);
        wrong = parse_line(&p, line);
    }
    if (wrong != NULL) {
        gfsi_aws_ini_fini(&p.ini);
        return gfs_err_set(err, GFS_EINVAL, "%s:%u: %s", name, p.line, wrong);
    }
    *out = p.ini;
    return 0;
}

void gfsi_aws_ini_fini(struct gfsi_aws_ini *ini)
{
    if (ini->text != NULL) {
        explicit_bzero(ini->text, ini->size);
    }
    free(ini->text);
    free(ini->entries);
    *ini = (struct gfsi_aws_ini){0};
}

static bool is_section(const char *section, const char *type, const char *name)
{
    size_t len = strlen(type);

    if (len > 0 && (strncmp(section, type, len) != 0 || strspn(section + len, BLANKS) == 0)) {
        return false;
    }
    section += len + strspn(section + len, BLANKS);
    len = strlen(name);
    return strcmp(section, name) == 0 ||
           (is_quote(section[0]) && strncmp(section + 1, name, len) == 0 &&
            section[len + 1] == section[0] && section[len + 2] == '\0');
}

const struct gfsi_aws_ini_entry *gfsi_aws_ini_find(const struct gfsi_aws_ini *ini, const char *type,
                                                   const char *name, const char *parent,
                                                   const char *key)
{
    for (size_t i = ini->n; i > 0; i--) {
        const struct gfsi_aws_ini_entry *e = &ini->entries[i - 1];
        bool same_key =
            key != NULL && e->key != NULL ? strcasecmp(e->key, key) == 0 : e->key == key;

        if (same_key && strcasecmp(e->parent, parent) == 0 && is_section(e->section, type, name)) {
            return e;
        }
    }
    return NULL;
}
