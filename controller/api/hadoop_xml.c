#include "api/hadoop_xml.h"

#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/base/str.h>
#include <gfs/base/text.h>

#define BLANKS   " \t\r\n"
#define NAME_END BLANKS "<>/=\"'"

struct span {
    const char *at;
    size_t len;
};

enum field { FIELD_NONE, FIELD_NAME, FIELD_VALUE, FIELD_FINAL };

struct reader {
    const char *at;
    int line;
    struct gfs_arena *arena;
    struct gfsi_hadoop_file *file;
    struct gfsi_hadoop_property **tail;
    struct gfsi_hadoop_property property; /* the open one; line 0: none */
    enum field field;                     /* the open child of `property` */
    struct gfs_buf text;                  /* of `field` */
    int configurations;                   /* open elements */
    bool has_element;
    bool no_cdata_end, no_instruction_end; /* a search has failed: do not repeat it */
    bool nomem;
};

static void report(struct reader *r, int line, const char *problem)
{
    if (r->file->problem == NULL) {
        r->file->problem = problem;
        r->file->problem_line = line;
    }
}

static void advance(struct reader *r, const char *to)
{
    for (; r->at < to; r->at++) {
        r->line += r->at[0] == '\n' || (r->at[0] == '\r' && r->at[1] != '\n');
    }
}

static bool is(struct span span, const char *word)
{
    return span.len == strlen(word) && memcmp(span.at, word, span.len) == 0;
}

/* ---- text ---- */

/* The character that the reference at `at` stands for, and the length of the reference. 0: unknown. */
static uint32_t reference(const char *at, size_t *out_len)
{
    static const char *const names[] = {"&lt;", "&gt;", "&amp;", "&quot;", "&apos;"};

    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        if (gfs_str_has_prefix(at, names[i])) {
            *out_len = strlen(names[i]);
            return (uint32_t) "<>&\"'"[i];
        }
    }
    if (at[1] != '#') {
        return 0;
    }

    bool hex = at[2] == 'x';
    const char *digits = at + (hex ? 3 : 2);
    size_t n = strspn(digits, hex ? "0123456789abcdefABCDEF" : "0123456789");
    unsigned long code = n > 0 && digits[n] == ';' ? strtoul(digits, NULL, hex ? 16 : 10) : 0;

    if (code == 0 || code > 0x10ffff || (code >= 0xd800 && code <= 0xdfff)) {
        return 0;
    }
    *out_len = (size_t)(digits - at) + n + 1;
    return (uint32_t)code;
}

/* Appends the characters before `end` to r->text. In an attribute, tabs and line ends are spaces (XML 1.0, 3.3.3). */
static void read_text(struct reader *r, const char *end, bool attribute)
{
    while (r->at < end) {
        size_t len = 1;
        uint32_t code = r->at[0] == '&' ? reference(r->at, &len) : 0;

        if (code != 0) {
            gfs_utf8_append(&r->text, code);
        } else {
            gfs_buf_append(&r->text, attribute && strchr(BLANKS, r->at[0]) != NULL ? " " : r->at,
                           1);
        }
        if (code == 0 && r->at[0] == '&') {
            report(r, r->line, "unknown entity or character reference; write & as &amp;");
        }
        advance(r, r->at + len);
    }
}

static void clear_text(struct reader *r)
{
    r->nomem = r->nomem || r->text.error != 0;
    gfs_buf_clear(&r->text);
}

/* ---- elements ---- */

static enum field field_of(struct span name)
{
    if (is(name, "name")) {
        return FIELD_NAME;
    }
    if (is(name, "value")) {
        return FIELD_VALUE;
    }
    return is(name, "final") ? FIELD_FINAL : FIELD_NONE;
}

static void set_field(struct reader *r, enum field field)
{
    if (field == FIELD_FINAL) {
        r->property.final = strcmp(gfs_buf_str(&r->text), "true") == 0;
        return;
    }
    if (field == FIELD_NAME) {
        gfs_text_trim(&r->text);
    }

    const char *copy = gfs_arena_strdup(r->arena, gfs_buf_str(&r->text));

    r->nomem = r->nomem || copy == NULL;
    *(field == FIELD_NAME ? &r->property.name : &r->property.value) = copy;
}

/* `closed`: by its end tag. */
static void end_property(struct reader *r, bool closed)
{
    if (r->property.line != 0 && (!closed || r->field != FIELD_NONE)) {
        report(r, r->property.line, "<property> or an element in it is not closed");
    }
    if (r->property.name != NULL) {
        *r->tail = gfs_arena_alloc(r->arena, sizeof(**r->tail));
        if (*r->tail == NULL) {
            r->nomem = true;
            return;
        }
        **r->tail = r->property;
        r->tail = &(*r->tail)->next;
    }
    r->property = (struct gfsi_hadoop_property){0};
    r->field = FIELD_NONE;
}

static void start_element(struct reader *r, struct span name)
{
    r->has_element = true;
    if (is(name, "configuration")) {
        r->configurations++;
    } else if (is(name, "include")) {
        report(r, r->line, "xi:include is not supported; copy the included properties here");
    } else if (is(name, "property")) {
        end_property(r, false);
        r->property.line = r->line;
    } else if (field_of(name) != FIELD_NONE) {
        if (r->property.line == 0 || r->field != FIELD_NONE) {
            report(r, r->line, "<name>, <value> and <final> must be children of <property>");
        }
        r->field = r->property.line != 0 ? field_of(name) : FIELD_NONE;
        clear_text(r);
    }
}

static void end_element(struct reader *r, struct span name)
{
    if (is(name, "configuration")) {
        r->configurations--;
    } else if (is(name, "property")) {
        end_property(r, true);
    } else if (r->field != FIELD_NONE && r->field == field_of(name)) {
        /* As in Hadoop, an empty <value> does not replace an earlier definition. */
        if (r->text.len > 0 || r->field == FIELD_FINAL) {
            set_field(r, r->field);
        }
        r->field = FIELD_NONE;
    }
}

/* Reads NAME="VALUE" and the blanks before it. False: something else follows the blanks. */
static bool read_attribute(struct reader *r, bool of_property)
{
    advance(r, r->at + strspn(r->at, BLANKS));

    struct span name = {r->at, strcspn(r->at, NAME_END)};
    const char *equals = name.at + name.len + strspn(name.at + name.len, BLANKS);

    if (name.len == 0 || *equals != '=') {
        return false;
    }

    const char *quote = equals + 1 + strspn(equals + 1, BLANKS);

    if (*quote != '"' && *quote != '\'') {
        return false;
    }

    const char *end = quote + 1 + strcspn(quote + 1, *quote == '"' ? "\"<" : "'<");

    if (*end != *quote) {
        return false;
    }
    if (of_property && field_of(name) != FIELD_NONE) {
        advance(r, quote + 1);
        clear_text(r);
        read_text(r, end, true);
        set_field(r, field_of(name));
    }
    advance(r, end + 1);
    return true;
}

static void read_tag(struct reader *r)
{
    int line = r->line;
    bool is_end = r->at[1] == '/';
    const char *from = r->at + (is_end ? 2 : 1);
    const char *to = from + strcspn(from, NAME_END);
    const char *colon = memchr(from, ':', (size_t)(to - from));
    struct span name = {.at = colon != NULL ? colon + 1 : from}; /* Hadoop ignores namespaces */

    name.len = (size_t)(to - name.at);
    if (!is_end) {
        start_element(r, name);
    }
    advance(r, to);
    while (read_attribute(r, !is_end && is(name, "property"))) {
    }

    bool is_empty = gfs_str_has_prefix(r->at, "/>");

    if (name.len > 0 && (is_empty || r->at[0] == '>')) {
        advance(r, r->at + (is_empty ? 2 : 1));
    } else {
        report(r, line, "malformed tag");
    }
    if (is_end || is_empty) {
        end_element(r, name);
    }
}

/* ---- other markup ---- */

/* Moves past the section that starts here, and returns its content. Without `close`, moves past `open` only. */
static struct span read_section(struct reader *r, const char *open, const char *close, bool *no_end)
{
    const char *from = r->at + strlen(open);
    const char *to = *no_end ? NULL : strstr(from, close);

    *no_end = to == NULL;
    if (to == NULL) {
        report(r, r->line, "a comment, CDATA section or <?...?> is not closed");
    }
    advance(r, to != NULL ? to + strlen(close) : from);
    return (struct span){from, to != NULL ? (size_t)(to - from) : 0};
}

static void read_markup(struct reader *r)
{
    if (gfs_str_has_prefix(r->at, "<!--")) {
        bool no_end = false;

        read_section(r, "<!--", "-->", &no_end);
        if (no_end) {
            advance(r, r->at + strlen(r->at));
        }
    } else if (gfs_str_has_prefix(r->at, "<![CDATA[")) {
        struct span content = read_section(r, "<![CDATA[", "]]>", &r->no_cdata_end);

        gfs_buf_append(&r->text, content.at, content.len);
    } else if (r->at[1] == '?') {
        read_section(r, "<?", "?>", &r->no_instruction_end);
    } else if (r->at[1] == '!') { /* a declaration; its content passes as text between elements */
        if (gfs_str_has_prefix(r->at, "<!ENTITY")) {
            report(r, r->line, "entities of a DOCTYPE are not supported; write out their text");
        }
        advance(r, r->at + 2);
    } else {
        read_tag(r);
    }
}

int gfsi_hadoop_parse(const char *xml, struct gfs_arena *arena, struct gfsi_hadoop_file *file)
{
    struct reader r = {
        .at = xml, .line = 1, .arena = arena, .file = file, .tail = &file->properties};

    *file = (struct gfsi_hadoop_file){.name = file->name};
    gfs_buf_init(&r.text, strlen(xml) + 1);
    while (!r.nomem && r.at[0] != '\0') {
        if (r.at[0] == '<') {
            read_markup(&r);
        } else {
            read_text(&r, r.at + strcspn(r.at, "<"), false);
        }
    }

    end_property(&r, false);
    if (r.configurations > 0) {
        report(&r, r.line, "the file ends before </configuration>");
    }
    gfs_text_trim(&r.text);
    if (!r.has_element && r.text.len > 0) {
        report(&r, 1, "the file is not XML");
    }
    clear_text(&r);
    gfs_buf_fini(&r.text);
    return r.nomem ? GFS_ENOMEM : 0;
}
