#include <gfs/sdk/sessions.h>

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <openssl/crypto.h>
#include <openssl/sha.h>

#include <gfs/base/auto.h>
#include <gfs/base/buf.h>
#include <gfs/base/clock.h>
#include <gfs/base/log.h>
#include <gfs/base/str.h>
#include <gfs/base/text.h>
#include <gfs/rpc/exchange.h>
#include <gfs/sdk/model.h>

#include "sdk_sasl.pb-c.h"

#define LOG       "sdk"
#define WAYS      16 /* places that a session may have */
#define SETS      (GFS_SDK_SESSIONS_MAX / WAYS)
#define GUESTS    4096
#define LOOK_NS   (2 * GFS_NS_PER_S)
#define TOKEN_MIN 16
#define TOKEN_MAX 256

enum { SASL_SUCCESS = 1, SCHEME_SIMPLE = 1 };

/* What is kept of a session says nothing about the token or the id, and nobody can make one without the token. So it may
 * be kept in a file, and ends with the token. */
struct proof {
    uint8_t bytes[16];
};

/* As in the file. */
struct session {
    struct proof proof;
    uint64_t used; /* a count; 0: the place is free */
    uint32_t uid;
    uint32_t unused;
};

struct gfs_sdk_sessions {
    char *token_file;
    int kept;              /* the file; -1: there is none */
    pthread_mutex_t mutex; /* all below */
    int64_t looked_ns;     /* at the token */
    bool has_token;
    bool complained; /* about its file, and it has not been right since */
    uint8_t token[SHA256_DIGEST_LENGTH];
    uint64_t wrong;
    uint64_t uses;
    /* Those that have shown no token, as far as it is known: they need not try again. */
    struct proof guests[GUESTS];
    struct session all[GFS_SDK_SESSIONS_MAX]; /* those that have */
};

static void load(struct gfs_sdk_sessions *s, const char *path)
{
    s->kept = open(path, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
    if (s->kept < 0 || pread(s->kept, s->all, sizeof(s->all), 0) < 0) {
        gfs_warn(LOG, "clients have to connect anew after a restart", "file=%s errno=%d",
                 GFS_Q(path), errno);
    }

    for (size_t i = 0; i < GFS_SDK_SESSIONS_MAX; i++) {
        s->uses = s->all[i].used > s->uses ? s->all[i].used : s->uses;
    }
}

int gfs_sdk_sessions_new(const char *token_file, const char *kept_file,
                         struct gfs_sdk_sessions **out, struct gfs_err *err)
{
    struct gfs_sdk_sessions *s = calloc(1, sizeof(*s));

    if (s == NULL || (s->token_file = strdup(token_file != NULL ? token_file : "")) == NULL) {
        free(s);
        return gfs_err_set(err, GFS_ENOMEM, "out of memory");
    }

    pthread_mutex_init(&s->mutex, NULL);
    s->kept = -1;
    if (kept_file != NULL) {
        load(s, kept_file);
    }

    *out = s;
    return 0;
}

void gfs_sdk_sessions_free(struct gfs_sdk_sessions *s)
{
    if (s != NULL) {
        if (s->kept >= 0) {
            close(s->kept);
        }
        pthread_mutex_destroy(&s->mutex);
        free(s->token_file);
        free(s);
    }
}

/* ---- the table; under the mutex -------------------------------------------------------------- */

/* An id counts from the host that has begun the session. */
static struct proof prove(const struct gfs_sdk_sessions *s, const struct gfs_rpc_caller *caller)
{
    struct {
        uint8_t token[SHA256_DIGEST_LENGTH];
        uint64_t host;
        char id[GFS_RPC_SESSION_MAX];
    } what;
    uint8_t digest[SHA256_DIGEST_LENGTH];
    struct proof proof;

    memset(&what, 0, sizeof(what));
    memcpy(what.token, s->token, sizeof(what.token));
    what.host = caller->host;
    gfs_str_copy(what.id, sizeof(what.id), caller->session);
    SHA256((const uint8_t *)&what, sizeof(what), digest);
    memcpy(proof.bytes, digest, sizeof(proof.bytes));
    return proof;
}

static bool is_same(const struct proof *a, const struct proof *b)
{
    return memcmp(a->bytes, b->bytes, sizeof(a->bytes)) == 0;
}

static uint64_t number_of(const struct proof *proof)
{
    uint64_t number;

    memcpy(&number, proof->bytes, sizeof(number));
    return number;
}

static struct proof *guest_at(struct gfs_sdk_sessions *s, const struct proof *proof)
{
    return &s->guests[number_of(proof) % GUESTS];
}

/* The session, or the place for it: a free one, or of that which was not used for the longest time. */
static struct session *find(struct gfs_sdk_sessions *s, const struct proof *proof, bool *out_known)
{
    struct session *set = &s->all[number_of(proof) % SETS * WAYS];
    struct session *oldest = set;

    for (size_t i = 0; i < WAYS; i++) {
        if (set[i].used != 0 && is_same(&set[i].proof, proof)) {
            *out_known = true;
            return &set[i];
        }
        oldest = set[i].used < oldest->used ? &set[i] : oldest;
    }

    *out_known = false;
    return oldest;
}

/* ---- the token ------------------------------------------------------------------------------ */

/* False: there is none. */
static bool read_token(struct gfs_sdk_sessions *s, uint8_t out[SHA256_DIGEST_LENGTH])
{
    struct gfs_buf text gfs_auto_buf;
    struct gfs_err err = GFS_ERR_INIT;
    size_t len = 0;

    gfs_buf_init(&text, 4 * TOKEN_MAX);
    if (gfs_text_read(s->token_file, &text, &err) == 0) {
        gfs_text_trim(&text);
        text.len = strcspn(gfs_buf_str(&text), "\r\n");
        gfs_text_trim(&text);
        len = text.len;
    }

    if (len >= TOKEN_MIN && len <= TOKEN_MAX) {
        SHA256((const uint8_t *)text.data, len, out);
        s->complained = false;
    } else if (!s->complained) {
        s->complained = true;
        gfs_warn(LOG, "no token: no caller without a certificate is trusted", "file=%s why=%s",
                 GFS_Q(s->token_file),
                 GFS_Q(err.code != 0 ? err.text : "the first line has not 16 to 256 bytes"));
    }

    if (text.data != NULL) {
        OPENSSL_cleanse(text.data, text.cap);
    }

    return len >= TOKEN_MIN && len <= TOKEN_MAX;
}

/* With another token, no proof of before is right. */
static void look_at_token(struct gfs_sdk_sessions *s)
{
    int64_t now = gfs_clock_mono();
    uint8_t token[SHA256_DIGEST_LENGTH] = {0};
    bool has;

    if (*s->token_file == '\0' || (s->looked_ns != 0 && now - s->looked_ns < LOOK_NS)) {
        return;
    }

    s->looked_ns = now;
    has = read_token(s, token);
    s->has_token = has;
    memcpy(s->token, token, sizeof(token));
}

/* Digests are compared: they have one length, and the time says nothing about the token. */
static bool is_token(const struct gfs_sdk_sessions *s, const char *given)
{
    uint8_t digest[SHA256_DIGEST_LENGTH];

    SHA256((const uint8_t *)given, strlen(given), digest);
    return CRYPTO_memcmp(digest, s->token, sizeof(digest)) == 0 && s->has_token;
}

/* ---- sessions ------------------------------------------------------------------------------- */

static uint32_t uid_of(const char *name, size_t len)
{
    char text[16];
    uint64_t uid;

    if (len == 4 && memcmp(name, "root", 4) == 0) {
        return 0;
    }

    if (len >= sizeof(text)) {
        return GFS_SDK_NO_UID;
    }

    memcpy(text, name, len);
    text[len] = '\0';
    return gfs_parse_u64(text, GFS_SDK_NO_UID - 1, &uid) == 0 ? (uint32_t)uid : GFS_SDK_NO_UID;
}

static bool has_proved(struct gfs_sdk_sessions *s, const char *token)
{
    if (token == NULL) {
        return false;
    }

    if (!is_token(s, token)) {
        s->wrong++;
        if ((s->wrong & (s->wrong - 1)) == 0) { /* the 1st, 2nd, 4th, 8th ... */
            gfs_warn(LOG, "a client has another token", "times=%llu", (unsigned long long)s->wrong);
        }
        return false;
    }

    return true;
}

void gfs_sdk_sessions_begin(struct gfs_sdk_sessions *s, const struct gfs_rpc_caller *caller,
                            const char *user)
{
    const char *token = strchr(user, ':');
    struct session *session;
    struct session copy;
    struct proof proof;
    bool known;

    if (*caller->session == '\0') {
        return;
    }

    pthread_mutex_lock(&s->mutex);
    look_at_token(s);
    proof = prove(s, caller);
    session = find(s, &proof, &known);
    if (has_proved(s, token != NULL ? token + 1 : NULL)) {
        session->proof = proof;
        session->used = ++s->uses;
        session->uid = uid_of(user, (size_t)(token - user));
        known = true;
    } else {
        *guest_at(s, &proof) = proof;
        session->used = known ? 0 : session->used; /* it does not prove itself again */
    }

    copy = *session;
    pthread_mutex_unlock(&s->mutex);
    if (known && s->kept >= 0 &&
        pwrite(s->kept, &copy, sizeof(copy), (session - s->all) * (off_t)sizeof(copy)) < 0) {
        gfs_warn(LOG, "a client has to connect anew after a restart", "errno=%d", errno);
    }
}

enum gfs_sdk_trust gfs_sdk_sessions_trust(struct gfs_sdk_sessions *s,
                                          const struct gfs_rpc_caller *caller, uint32_t *out_uid)
{
    pthread_mutex_t *guard gfs_auto_mutex = gfs_lock(&s->mutex);
    struct session *session = NULL;
    struct proof proof;
    bool known = false;

    look_at_token(s);
    if (*caller->session != '\0') {
        proof = prove(s, caller);
        session = find(s, &proof, &known);
    }

    if (known) {
        session->used = ++s->uses;
    }

    if (out_uid != NULL) {
        *out_uid = known ? session->uid : GFS_SDK_NO_UID;
    }

    if (known || (caller->role & (GFS_RPC_CLIENT | GFS_RPC_ADMIN)) != 0) {
        return GFS_SDK_TRUSTED;
    }

    return session == NULL || is_same(guest_at(s, &proof), &proof) ? GFS_SDK_ANYBODY
                                                                   : GFS_SDK_UNKNOWN;
}

int gfs_sdk_refuse(enum gfs_sdk_trust trust, struct gfs_err *err)
{
    return gfs_err_set(
        err, trust == GFS_SDK_UNKNOWN ? GFS_EUNAUTH : GFS_EPERM,
        "not everybody may do this: give the runtime's token with the user's name, as "
        "NAME:TOKEN (goosefs.security.login.username)");
}

/* ---- SASL ----------------------------------------------------------------------------------- */

static int on_open(struct gfs_rpc_exchange *exchange, void *user, void **out_user)
{
    (void)exchange;
    *out_user = user;
    return 0;
}

/* The client keeps its half open as long as the connection lives, and does not mind that ours ends. */
static void on_message(struct gfs_rpc_exchange *exchange, void *user,
                       const ProtobufCMessage *message)
{
    const Sdk__SaslMessage *q = (const Sdk__SaslMessage *)message;
    Sdk__SaslMessage answer = SDK__SASL_MESSAGE__INIT;
    const char *name = gfs_sdk_sasl_name(q->message.data, q->message.len);
    struct gfs_rpc_caller caller = *gfs_rpc_exchange_caller(exchange);

    if (q->scheme > SCHEME_SIMPLE || (name == NULL && q->scheme == SCHEME_SIMPLE)) {
        gfs_rpc_exchange_end(exchange, GFS_EUNAUTH,
                             "only SIMPLE is known here (goosefs.security.authentication.type)");
        return;
    }

    if (gfs_str_copy(caller.session, sizeof(caller.session), q->client_id) < 0) {
        gfs_rpc_exchange_end(exchange, GFS_EINVAL, "the client's id is too long");
        return;
    }

    gfs_sdk_sessions_begin(user, &caller, name != NULL ? name : "");
    answer.type = SASL_SUCCESS;
    answer.client_id = q->client_id;
    gfs_rpc_exchange_send(exchange, &answer.base);
    gfs_rpc_exchange_end(exchange, 0, NULL);
}

int gfs_sdk_sessions_serve(struct gfs_sdk_sessions *s, struct gfs_rpc_server *server,
                           struct gfs_err *err)
{
    static const struct gfs_rpc_exchange_method method = {
        .name = "authenticate",
        .max = 1024,
        .on_open = on_open,
        .on_message = on_message,
    };

    return gfs_rpc_server_add_exchange(
        server, &com__qcloud__cos__goosefs__grpc__sasl__sasl_authentication_service__descriptor,
        &method, s, err);
}
