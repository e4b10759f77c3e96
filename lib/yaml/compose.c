/* From libfyaml's events to a graph of nodes: anchors, aliases, merge keys and repeated keys. Messages quote keys but no
 * values, which may be secrets. */
#include <string.h>

/* The header's own definition names a banned function; nothing here uses it. */
#define FY_ALLOCA_COPY_FREE(str, len) NULL
#include <libfyaml.h>

#include <gfs/base/log.h>
#include <gfs/base/str.h>

#include "yaml_priv.h"

#define MERGE_TAG "tag:yaml.org,2002:merge"

/* A mapping or list that is still open. */
struct frame {
    struct gfsi_yaml_node *node;
    struct gfs_yaml_mark at;
    const char *key; /* of the member whose value comes next */
    struct gfs_yaml_mark key_at;
    bool merges; /* that key is the merge key */
};

struct composer {
    struct gfsi_yaml_graph *graph;
    struct frame stack[GFS_YAML_MAX_DEPTH];
    size_t depth;
    struct gfsi_yaml_node anchors; /* a mapping of this document's names to their nodes */
    size_t n_docs;
    size_t n_nodes;
    const char *piece;           /* the text that libfyaml has */
    struct gfs_yaml_mark origin; /* of the piece */
    struct gfs_yaml_mark at;     /* of the event being handled */
    struct gfs_err *err;
    int error; /* sticky */
};

static void refuse(struct composer *c, const char *why)
{
    c->error = gfs_err_set(c->err, GFS_EINVAL, "%s", why);
}

static void *checked(struct composer *c, void *allocated)
{
    if (allocated == NULL) {
        c->error = gfs_err_set(c->err, GFS_ENOMEM, "out of memory");
    }

    return allocated;
}

static bool count_node(struct composer *c)
{
    if (++c->n_nodes > GFS_YAML_MAX_NODES) {
        refuse(c, GFSI_YAML_TOO_MANY);
    }

    return c->error == 0;
}

static char *token_text(struct composer *c, struct fy_token *token)
{
    size_t len = 0;
    const char *text = token != NULL ? fy_token_get_text(token, &len) : NULL;

    if (text == NULL) {
        text = "";
        len = 0;
    }
    if (strnlen(text, len) < len && fy_token_scalar_style(token) == FYSS_FOLDED) {
        char *folded = checked(c, gfs_arena_alloc(&c->graph->arena, len + 1));

        if (folded != NULL) {
            gfsi_yaml_refold(c->piece + fy_token_start_mark(token)->input_pos, text, folded, len);
        }
        return folded;
    }
    if (memchr(text, '\0', len) != NULL || gfsi_yaml_utf8_span(text, len) < len) {
        refuse(c, "an escape stands for a NUL byte, or for no character");
        return NULL;
    }

    return checked(c, gfs_arena_dup(&c->graph->arena, text, len));
}

/* ---- entries ---- */

static struct gfsi_yaml_entry *find(const struct gfsi_yaml_node *mapping, const char *key)
{
    struct gfsi_yaml_entry *entry = mapping->first;

    while (entry != NULL && strcmp(entry->key, key) != 0) {
        entry = entry->next;
    }

    return entry;
}

static void append(struct composer *c, struct gfsi_yaml_node *to, struct gfsi_yaml_entry entry)
{
    struct gfsi_yaml_entry *copy = checked(c, gfs_arena_alloc(&c->graph->arena, sizeof(*copy)));

    if (copy != NULL) {
        *copy = entry;
        copy->next = NULL;
        *(to->last != NULL ? &to->last->next : &to->first) = copy;
        to->last = copy;
    }
}

static bool is_same(const struct gfsi_yaml_node *a, const struct gfsi_yaml_node *b)
{
    return a == b || (a->value != NULL && b->value != NULL && json_equal(a->value, b->value));
}

/* A key overrides a merged one. Of two written keys kubectl silently takes the last, which hides a mistake. */
static void add_member(struct composer *c, struct gfsi_yaml_node *mapping,
                       struct gfsi_yaml_entry member)
{
    struct gfsi_yaml_entry *old = find(mapping, member.key);

    if (old == NULL) {
        append(c, mapping, member);
    } else if (old->merged) {
        member.next = old->next;
        *old = member;
    } else if (!is_same(old->node, member.node)) {
        c->at = member.key_at;
        c->error = gfs_err_set(c->err, GFS_EINVAL, "duplicate key %s: line %d has it, too",
                               GFS_Q(member.key), old->key_at.line);
    }
}

/* Adds the members of `source` that `to` lacks. Of several sources the first wins. */
static void gather(struct composer *c, struct gfsi_yaml_node *to,
                   const struct gfsi_yaml_node *source)
{
    if (source->kind != GFSI_YAML_MAPPING) {
        refuse(c, "the merge key '<<' needs a mapping, or a list of mappings");
        return;
    }
    for (const struct gfsi_yaml_entry *e = source->first; e != NULL && count_node(c); e = e->next) {
        if (find(to, e->key) == NULL) {
            append(c, to, *e);
        }
    }
}

/* Where a merge key follows a key that it also brings, YAML keeps the written value and kubectl the merged one. */
static void merge(struct composer *c, const struct frame *top, const struct gfsi_yaml_node *value)
{
    struct gfsi_yaml_node all = {.kind = GFSI_YAML_MAPPING};

    c->at = top->key_at;
    if (value->kind != GFSI_YAML_LIST) {
        gather(c, &all, value);
    } else {
        for (const struct gfsi_yaml_entry *e = value->first; e != NULL && count_node(c);
             e = e->next) {
            gather(c, &all, e->node);
        }
    }

    for (struct gfsi_yaml_entry *e = all.first; e != NULL && c->error == 0; e = e->next) {
        const struct gfsi_yaml_entry *old = find(top->node, e->key);

        e->merged = true;
        if (old == NULL) {
            append(c, top->node, *e);
        } else if (!is_same(old->node, e->node)) {
            c->error = gfs_err_set(c->err, GFS_EINVAL,
                                   "'<<' would override %s of line %d for kubectl, but not "
                                   "for other programs: write one '<<', before the other keys",
                                   GFS_Q(e->key), old->key_at.line);
        }
    }
}

/* JSON's keys are strings: kubectl writes booleans and integers out, so that `on` is "true". */
static void set_key(struct composer *c, struct frame *top, const struct gfsi_yaml_node *key)
{
    if (key->kind != GFSI_YAML_SCALAR || json_is_null(key->value)) {
        refuse(c, "a key must be plain text");
        return;
    }

    top->key_at = c->at;
    top->key =
        json_is_boolean(key->value) ? (json_is_true(key->value) ? "true" : "false") : key->text;
    if (json_is_integer(key->value)) {
        top->key = checked(c, gfs_arena_printf(&c->graph->arena, "%" JSON_INTEGER_FORMAT,
                                               json_integer_value(key->value)));
    }
}

static struct frame *awaits_key(struct composer *c)
{
    struct frame *top = c->depth > 0 ? &c->stack[c->depth - 1] : NULL;

    return top != NULL && top->node->kind == GFSI_YAML_MAPPING && top->key == NULL ? top : NULL;
}

static void add_document(struct composer *c, struct gfsi_yaml_entry document)
{
    if (json_is_null(document.node->value)) {
        return;
    }
    if (++c->n_docs > GFS_YAML_MAX_DOCS) {
        refuse(c, "more than 64 documents in one file");
    } else {
        append(c, &c->graph->docs, document);
    }
}

/* Puts a complete node, which begins at c->at, where it belongs. */
static void attach(struct composer *c, const struct gfsi_yaml_node *node)
{
    struct gfsi_yaml_entry entry = {.at = c->at, .node = node};

    if (c->depth == 0) {
        add_document(c, entry);
        return;
    }

    struct frame *top = &c->stack[c->depth - 1];

    if (top->node->kind == GFSI_YAML_LIST) {
        append(c, top->node, entry);
    } else if (top->key == NULL) {
        set_key(c, top, node);
    } else {
        entry.key = top->key;
        entry.key_at = top->key_at;
        if (top->merges) {
            merge(c, top, node);
        } else {
            add_member(c, top->node, entry);
        }
        top->key = NULL;
        top->merges = false;
    }
}

/* ---- events ---- */

static struct gfsi_yaml_node *new_node(struct composer *c, enum gfsi_yaml_kind kind,
                                       struct fy_token *anchor)
{
    struct gfsi_yaml_node *node =
        count_node(c) ? checked(c, gfs_arena_alloc(&c->graph->arena, sizeof(*node))) : NULL;

    if (node == NULL) {
        return NULL;
    }

    const char *name = anchor != NULL ? token_text(c, anchor) : NULL;
    struct gfsi_yaml_entry *old = name != NULL ? find(&c->anchors, name) : NULL;

    node->kind = kind;
    if (old != NULL) {
        old->node = node;
    } else if (name != NULL) {
        append(c, &c->anchors, (struct gfsi_yaml_entry){.key = name, .node = node});
    }

    return c->error == 0 ? node : NULL;
}

/* Text copied from a web page has no-break spaces, which look like blanks and are letters to YAML. */
static bool has_false_blank(const char *text, bool is_key)
{
    return strstr(text, is_key ? GFSI_YAML_NBSP : ":" GFSI_YAML_NBSP) != NULL ||
           gfs_str_has_prefix(text, GFSI_YAML_NBSP) || gfs_str_has_suffix(text, GFSI_YAML_NBSP) ||
           gfs_str_has_prefix(text, "-" GFSI_YAML_NBSP);
}

static void on_scalar(struct composer *c, struct fy_event *event)
{
    enum fy_node_style style = fy_event_get_node_style(event);
    bool plain = style == FYNS_PLAIN || event->scalar.value == NULL;
    struct gfsi_yaml_node *node = new_node(c, GFSI_YAML_SCALAR, event->scalar.anchor);
    const char *tag = event->scalar.tag != NULL ? token_text(c, event->scalar.tag) : NULL;
    const char *text = token_text(c, event->scalar.value);
    struct frame *mapping = awaits_key(c);

    if ((style == FYNS_SINGLE_QUOTED || style == FYNS_DOUBLE_QUOTED) && c->at.column > 1) {
        c->at.column--; /* libfyaml marks what is behind the quote */
    }
    if (node == NULL || text == NULL || c->error < 0) {
        return;
    }
    if (plain && has_false_blank(text, mapping != NULL)) {
        refuse(c, "a no-break space (U+00A0) is no blank in YAML: replace it, or quote the text");
        return;
    }

    node->text = text;
    c->error = gfsi_yaml_resolve(text, tag, plain, &node->value, c->err);
    if (c->error < 0 ||
        checked(c, json_array_append_new(c->graph->values, node->value) == 0 ? node : NULL) ==
            NULL) {
        return;
    }
    if (mapping != NULL && strcmp(text, "<<") == 0) {
        mapping->merges = tag != NULL ? strcmp(tag, MERGE_TAG) == 0 : plain;
    }
    attach(c, node);
}

static void on_alias(struct composer *c, struct fy_token *token)
{
    const char *name = count_node(c) ? token_text(c, token) : NULL;
    const struct gfsi_yaml_entry *anchor = name != NULL ? find(&c->anchors, name) : NULL;

    c->at.column -= c->at.column > 1; /* libfyaml marks what is behind the asterisk */
    if (name == NULL) {
        return;
    }
    if (anchor == NULL) {
        refuse(c, "this alias has no anchor before it in its document; text that begins with '*' "
                  "needs quotes");
        return;
    }
    for (size_t i = 0; i < c->depth; i++) {
        if (c->stack[i].node == anchor->node) {
            refuse(c, "this alias is inside its own anchor");
            return;
        }
    }

    attach(c, anchor->node);
}

static void on_open(struct composer *c, enum gfsi_yaml_kind kind, struct fy_token *anchor)
{
    struct gfsi_yaml_node *node = new_node(c, kind, anchor);

    if (node != NULL && c->depth == GFS_YAML_MAX_DEPTH) {
        refuse(c, GFSI_YAML_TOO_DEEP);
    } else if (node != NULL) {
        c->stack[c->depth++] = (struct frame){.node = node, .at = c->at};
    }
}

static void on_close(struct composer *c)
{
    const struct frame *closed = &c->stack[--c->depth];

    c->at = closed->at;
    attach(c, closed->node);
}

/* `line` and `column` count from 1 in the piece that libfyaml has. */
static void move_to(struct composer *c, int line, int column)
{
    c->at.line = c->origin.line + line - 1;
    c->at.column = line == 1 ? c->origin.column + column - 1 : column;
}

static void on_event(struct composer *c, struct fy_event *event)
{
    const struct fy_mark *start = fy_event_start_mark(event);

    if (start != NULL) { /* else a value that is not there: it stands at its key */
        move_to(c, start->line + 1, start->column + 1);
    }
    switch (event->type) {
    case FYET_DOCUMENT_START: c->anchors.first = c->anchors.last = NULL; break;
    case FYET_SCALAR: on_scalar(c, event); break;
    case FYET_ALIAS: on_alias(c, event->alias.anchor); break;
    case FYET_SEQUENCE_START: on_open(c, GFSI_YAML_LIST, event->sequence_start.anchor); break;
    case FYET_MAPPING_START: on_open(c, GFSI_YAML_MAPPING, event->mapping_start.anchor); break;
    case FYET_SEQUENCE_END:
    case FYET_MAPPING_END: on_close(c); break;
    default: break;
    }
}

/* ---- parsing ---- */

/* libfyaml reports consequences too, of which the first says it all. */
static void syntax_error(struct composer *c, struct fy_diag *diag)
{
    void *iter = NULL;
    const struct fy_diag_error *e = fy_diag_errors_iterate(diag, &iter);

    if (e != NULL) {
        move_to(c, e->line > 0 ? e->line : 1, e->column > 0 ? e->column : 1);
    }

    const char *why = e != NULL && e->msg != NULL ? e->msg : "not YAML";

    /* The only one of its messages that quotes the text. */
    refuse(c, gfs_str_has_prefix(why, "undefined tag") ? "text that begins with '!' needs quotes"
                                                       : why);
}

/* libfyaml reports an invisible character by its consequence, often in the line before or after it. */
static void name_cause(struct composer *c, const char *text)
{
    const char *line = text;

    for (int number = 1; *line != '\0' && number <= c->at.line + 1; number++) {
        const char *end = strchrnul(line, '\n');
        const char *tab = line + strspn(line, " ");
        const char *nbsp = memmem(line, (size_t)(end - line), GFSI_YAML_NBSP, 2);
        bool indents = *tab == '\t' && strchr("\n#", tab[strspn(tab, " \t")]) == NULL;

        if (number >= c->at.line - 1 && (indents || nbsp != NULL)) {
            c->at =
                gfsi_yaml_advance((struct gfs_yaml_mark){number, 1}, line, indents ? tab : nbsp);
            refuse(c, indents ? "a tab can't indent YAML: use blanks"
                              : "a no-break space (U+00A0) is no blank in YAML: replace it");
            return;
        }
        if (number == c->at.line && gfs_str_has_prefix(line, "```")) {
            refuse(c, "this is a code fence of Markdown: remove the lines with ```");
        }
        line = end + (*end != '\0');
    }
}

/* False after a syntax error. */
static bool parse(struct composer *c, const char *text, size_t len, enum fy_parse_cfg_flags flags)
{
    struct fy_diag_cfg quiet;

    fy_diag_cfg_default(&quiet);
    quiet.fp = NULL;

    struct fy_diag *diag = checked(c, fy_diag_create(&quiet));

    if (diag == NULL) {
        return true;
    }

    c->piece = text;
    fy_diag_set_collect_errors(diag, true);

    struct fy_parse_cfg cfg = {.search_path = "", .flags = FYPCF_QUIET | flags, .diag = diag};
    struct fy_parser *parser = fy_parser_create(&cfg);
    struct fy_event *event = NULL;

    checked(c, parser != NULL && fy_parser_set_string(parser, text, len) == 0 ? parser : NULL);
    while (c->error == 0 && (event = fy_parser_parse(parser)) != NULL) {
        on_event(c, event);
        fy_parser_event_free(parser, event);
    }

    bool broken = c->error == 0 && fy_parser_get_stream_error(parser);

    if (broken) {
        syntax_error(c, diag);
    }
    fy_parser_destroy(parser);
    fy_diag_destroy(diag);
    return !broken;
}

/* The length of the JSON object that `text` begins with, and of the blanks around it. 0: there is none. */
static size_t json_length(const char *text)
{
    json_error_t end;
    json_auto_t *json =
        text[strspn(text, " \t\n")] == '{'
            ? json_loads(text, JSON_DISABLE_EOF_CHECK | JSON_DECODE_INT_AS_REAL, &end)
            : NULL;

    return json != NULL ? (size_t)end.position + strspn(text + end.position, " \t\n") : 0;
}

/* kubectl also takes JSON objects that follow each other without "---", as jq prints them. JSON has escapes that YAML lacks. */
int gfsi_yaml_compose(const char *text, struct gfsi_yaml_graph *graph, struct gfs_yaml_mark *at,
                      struct gfs_err *err)
{
    struct composer c = {.graph = graph, .origin = {1, 1}, .err = err};
    const char *rest = text;
    size_t len = 0;

    while (c.error == 0 && (len = json_length(rest)) > 0) {
        parse(&c, rest, len, FYPCF_JSON_FORCE);
        c.origin = gfsi_yaml_advance(c.origin, rest, rest + len);
        rest += len;
    }
    if (c.error == 0 && *rest != '\0' &&
        !parse(&c, rest, strlen(rest), FYPCF_JSON_NONE | FYPCF_SLOPPY_FLOW_INDENTATION) &&
        rest[strspn(rest, " \t\n")] != '{') { /* there, tabs may indent */
        name_cause(&c, text);
    }

    *at = c.at;
    return c.error;
}
