#include <gfs/base/log.h>

#include <gfs/base/assert.h>
#include <gfs/base/clock.h>
#include <gfs/base/err.h>
#include <gfs/base/hash.h>
#include <gfs/base/text.h>

#include <ctype.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <time.h>
#include <unistd.h>

#define LINE_MAX_BYTES 2048
#define COMPONENTS_MAX 16

/* Of one fact, in one minute. Who can cause a line, and means harm, can cause millions. */
#define MINUTE    60
#define INFOS_MAX 600
#define WARNS_MAX 20
#define FACTS_MAX 256
#define PROBES    16 /* a fact that finds no place has no limit */

struct component_level {
    char name[24];
    enum gfs_log_level level;
};

/* Written by gfs_log_configure at start-up or on request, read by every thread: a stale read only
 * shows or hides one line. */
static struct {
    enum gfs_log_level level;
    size_t n;
    struct component_level components[COMPONENTS_MAX];
    int fd;
} config = {.level = GFS_LOG_INFO, .fd = STDERR_FILENO};

/* How often a fact was told lately. Threads that race here let a line too many pass. */
struct told {
    _Atomic uint64_t fact; /* hash; 0: free */
    _Atomic int64_t since; /* s */
    _Atomic uint32_t lines;
};

static struct told facts[FACTS_MAX];

static _Thread_local uint32_t request;

static struct {
    pthread_rwlock_t lock;
    gfs_log_listener hear; /* NULL: none */
    void *arg;
} listener = {.lock = PTHREAD_RWLOCK_INITIALIZER};

static const char *const level_names[] = {"DEBUG", "INFO ", "WARN ", "ERROR", "FATAL"};

static bool parse_level(const char *s, size_t len, enum gfs_log_level *out)
{
    static const char *const names[] = {"debug", "info", "warn", "error"};
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        if (strlen(names[i]) == len && strncasecmp(names[i], s, len) == 0) {
            *out = (enum gfs_log_level)i;
            return true;
        }
    }
    return false;
}

static int configure(const char *spec, bool try)
{
    enum gfs_log_level level = GFS_LOG_INFO;
    struct component_level components[COMPONENTS_MAX];
    size_t n = 0;

    for (const char *p = spec; *p != '\0';) {
        size_t len = strcspn(p, ",");
        const char *eq = memchr(p, '=', len);
        if (eq == NULL) {
            if (!parse_level(p, len, &level)) {
                return GFS_EINVAL;
            }
        } else {
            size_t name_len = (size_t)(eq - p);
            if (n == COMPONENTS_MAX || name_len >= sizeof components[0].name ||
                !parse_level(eq + 1, len - name_len - 1, &components[n].level)) {
                return GFS_EINVAL;
            }
            memcpy(components[n].name, p, name_len);
            components[n].name[name_len] = '\0';
            n++;
        }
        p += len;
        p += *p == ',';
    }

    if (!try) {
        config.level = level;
        memcpy(config.components, components, n * sizeof components[0]);
        config.n = n;
    }
    return GFS_OK;
}

int gfs_log_configure(const char *spec)
{
    return configure(spec, false);
}

int gfs_log_check(const char *spec)
{
    return configure(spec, true);
}

void gfs_log_set_fd(int fd)
{
    config.fd = fd;
    for (size_t i = 0; i < FACTS_MAX; i++) {
        atomic_store(&facts[i].fact, 0);
    }
}

void gfs_log_set_listener(gfs_log_listener hear, void *arg)
{
    pthread_rwlock_wrlock(&listener.lock);
    listener.hear = hear;
    listener.arg = arg;
    pthread_rwlock_unlock(&listener.lock);
}

void gfs_log_drop_listener(const void *arg)
{
    pthread_rwlock_wrlock(&listener.lock);
    if (listener.arg == arg) {
        listener.hear = NULL;
        listener.arg = NULL;
    }
    pthread_rwlock_unlock(&listener.lock);
}

static void tell_listener(enum gfs_log_level level, const char *component, const char *text)
{
    pthread_rwlock_rdlock(&listener.lock);
    if (listener.hear != NULL) {
        listener.hear(listener.arg, level, component, text);
    }
    pthread_rwlock_unlock(&listener.lock);
}

bool gfs_log_enabled(enum gfs_log_level level, const char *component)
{
    for (size_t i = 0; i < config.n; i++) {
        if (strcmp(config.components[i].name, component) == 0) {
            return level >= config.components[i].level;
        }
    }
    return level >= config.level;
}

uint32_t gfs_log_request(void)
{
    return request;
}

uint32_t gfs_log_set_request(uint32_t id)
{
    uint32_t before = request;

    request = id;
    return before;
}

/* The entry of a fact, whose text counts up to the first value in it (raft's lines have values). One that
 * was not told for a minute makes room. */
static struct told *find_fact(const char *component, const char *fact, int64_t now)
{
    size_t len = strcspn(fact, "=0123456789");
    uint64_t hash = gfs_hash_bytes(gfs_hash_text(GFS_HASH_INIT, component), fact, len) | 1;

    for (size_t i = 0; i < PROBES; i++) {
        struct told *t = &facts[(hash / 2 + i) % FACTS_MAX];
        uint64_t other = atomic_load(&t->fact);

        if (other == hash) {
            return t;
        }
        if ((other == 0 || now - atomic_load(&t->since) > 2 * MINUTE) &&
            atomic_compare_exchange_strong(&t->fact, &other, hash)) {
            atomic_store(&t->since, now);
            atomic_store(&t->lines, 0);
            return t;
        }
    }
    return NULL;
}

/* Whether a line is one too many. *note: what to add to it, "" or which lines are not there. */
static bool is_flood(enum gfs_log_level level, const char *component, const char *fact, int64_t now,
                     char note[64])
{
    const uint32_t max = level == GFS_LOG_INFO ? INFOS_MAX : WARNS_MAX;

    note[0] = '\0';
    if (level == GFS_LOG_DEBUG || level == GFS_LOG_FATAL) {
        return false;
    }

    struct told *t = find_fact(component, fact, now);

    if (t == NULL) {
        return false;
    }
    if (now - atomic_load(&t->since) >= MINUTE) {
        uint32_t before = atomic_exchange(&t->lines, 0);

        atomic_store(&t->since, now);
        if (before > max) {
            snprintf(note, 64, " left_out_before=%" PRIu32, before - max);
        }
    }

    uint32_t n = atomic_fetch_add(&t->lines, 1) + 1;

    if (n == max) {
        snprintf(note, 64, " more=\"left out for a minute\"");
    }
    return n > max;
}

void gfs_log_write(enum gfs_log_level level, const char *component, const char *fact,
                   const char *fmt, ...)
{
    struct timespec now;
    struct tm tm;
    char note[64];

    clock_gettime(CLOCK_REALTIME, &now);
    if (is_flood(level, component, fact, gfs_clock_mono() / GFS_NS_PER_S, note)) {
        return;
    }
    gmtime_r(&now.tv_sec, &tm);

    char line[LINE_MAX_BYTES];
    size_t at = strftime(line, sizeof line, "%Y-%m-%dT%H:%M:%S", &tm);
    int k = snprintf(line + at, sizeof line - at, ".%03ldZ %s %s: %s", now.tv_nsec / 1000000,
                     level_names[level], component, fact);
    size_t text = at + (size_t)k - strlen(fact);
    at += (size_t)k;

    if (fmt[0] != '\0' && at < sizeof line - 2) {
        line[at++] = ' ';
        va_list ap;
        va_start(ap, fmt);
        k = vsnprintf(line + at, sizeof line - at, fmt, ap);
        va_end(ap);
        at += k > 0 ? (size_t)k : 0;
    }
    if (note[0] != '\0' && at < sizeof line - 1) {
        k = snprintf(line + at, sizeof line - at, "%s", note);
        at += (size_t)k;
    }
    if (request != 0 && at < sizeof line - 1) {
        k = snprintf(line + at, sizeof line - at, " request=%08" PRIx32, request);
        at += (size_t)k;
    }
    if (at > sizeof line - 1) {
        at = sizeof line - 1;
    }
    line[at] = '\0';
    tell_listener(level, component, line + (text < at ? text : at));
    line[at++] = '\n';
    /* A log that can't be written has nowhere to say so. */
    (void)!write(config.fd, line, at);
}

static bool plain(unsigned char c)
{
    return isalnum(c) || strchr("-_./:@+,%=[]", c) != NULL;
}

const char *gfs_log_quote(char *buf, size_t size, const char *s)
{
    if (s == NULL) {
        return "-";
    }

    size_t len = strlen(s);
    bool simple = len > 0 && len < size;
    for (size_t i = 0; simple && i < len; i++) {
        simple = plain((unsigned char)s[i]);
    }
    if (simple) {
        return s;
    }

    size_t at = 0;
    buf[at++] = '"';
    for (size_t i = 0; i < len; i++) {
        unsigned char c = (unsigned char)s[i];
        uint32_t code = 0;
        const size_t n = gfs_utf8_next(s + i, len - i, &code);
        if (at + 9 > size) {
            memcpy(buf + at, "...", 3);
            at += 3;
            break;
        }
        if (c == '"' || c == '\\') {
            buf[at++] = '\\';
            buf[at++] = (char)c;
        } else if (n == 0 || code < 0x20 || (code >= 0x7f && code < 0xa0)) {
            at += (size_t)snprintf(buf + at, size - at, "\\x%02x", c);
        } else {
            memcpy(buf + at, s + i, n);
            at += n;
            i += n - 1;
        }
    }
    buf[at++] = '"';
    buf[at] = '\0';
    return buf;
}

void gfs_assert_fail(const char *file, int line, const char *what, long long a, long long b)
{
    gfs_log_write(GFS_LOG_FATAL, "assert", "bug: assertion failed",
                  "at=%s:%d condition=\"%s\" left=%lld right=%lld", file, line, what, a, b);
    abort();
}
