/* Symbolic links. Others see the directory at another place, where a link has to lead to the same: so one with an absolute
 * path below the root becomes a relative one, and what leads out of the root is marked. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <gfs/base/auto.h>
#include <gfs/base/hash.h>
#include <gfs/base/str.h>

#include "local/local.h"

/* Whether a relative path stays below the root, when it begins `depth` directories below it. *turns: it has ".." behind a
 * name. If that name is a link, the path may leave the root all the same. */
static bool stays(const char *text, size_t depth, bool *turns)
{
    bool named = false;

    *turns = false;
    for (size_t n = 0; *text != '\0'; text += n + (text[n] == '/' ? 1 : 0)) {
        n = strcspn(text, "/");
        if (n == 0 || (n == 1 && text[0] == '.')) {
            continue;
        }
        if (n != 2 || memcmp(text, "..", 2) != 0) {
            named = true;
            depth++;
            continue;
        }
        if (depth-- == 0) {
            return false;
        }
        *turns = *turns || named;
    }
    return true;
}

/* The rest of an absolute path below the root, else NULL. */
static const char *below_root(const struct gfsi_local *local, const char *text)
{
    size_t len = strcmp(local->root, "/") == 0 ? 0 : strlen(local->root);

    if (strncmp(text, local->root, len) != 0 || (text[len] != '/' && text[len] != '\0')) {
        return NULL;
    }
    return text + len + strspn(text + len, "/");
}

/* Where the kernel finds that the path leads out. */
static bool is_refused(const struct gfsi_local *local, const char *path, const char *text)
{
    const char *slash = strrchr(path, '/');
    char full[GFS_UFS_PATH_MAX];
    int n = snprintf(full, sizeof(full), "%.*s%s", slash != NULL ? (int)(slash + 1 - path) : 0,
                     path, text);
    int fd gfs_auto_fd =
        (size_t)n < sizeof(full) ? gfsi_local_open_how(local, full, O_PATH, 0, NULL) : -1;

    return (size_t)n >= sizeof(full) || fd == GFS_EPERM;
}

/* What a link at `path` with this text is for those who see the mount elsewhere. False: it leads out. */
static bool shown_text(const struct gfsi_local *local, const char *path, const char *text,
                       char out[GFS_UFS_PATH_MAX])
{
    size_t depth = 0;
    size_t len = 0;
    bool turns = false;

    for (const char *p = strchr(path, '/'); p != NULL; p = strchr(p + 1, '/')) {
        depth++;
    }
    if (text[0] == '/') {
        const char *rest = below_root(local, text);

        if (rest == NULL || !stays(rest, 0, &turns) ||
            3 * depth + strlen(rest) + 2 > GFS_UFS_PATH_MAX) {
            return false;
        }
        for (size_t i = 0; i < depth; i++) {
            memcpy(out + len, "../", 3);
            len += 3;
        }
        gfs_str_copy(out + len, GFS_UFS_PATH_MAX - len, depth + strlen(rest) > 0 ? rest : ".");
    } else if (!stays(text, depth, &turns) || gfs_str_copy(out, GFS_UFS_PATH_MAX, text) != 0) {
        return false;
    }
    return gfs_utf8_valid(out, strlen(out)) && !(turns && is_refused(local, path, out));
}

/* A version is of the text alone: links keep no attribute that tells who made them. */
static void take_text(const char *text, struct gfs_ufs_stat *out)
{
    out->size = strlen(text);
    snprintf(out->version, sizeof(out->version), GFS_UFS_LINK_VERSION "%016" PRIx64,
             gfs_hash_text(GFS_HASH_INIT, text));
}

int gfsi_local_look(const struct gfsi_local *local, const char *path, struct gfs_ufs_stat *out,
                    char link[GFS_UFS_PATH_MAX], struct gfs_err *err)
{
    int fd gfs_auto_fd = gfsi_local_open(local, path, O_PATH | O_NOFOLLOW, err);
    char text[GFS_UFS_PATH_MAX];
    int rc = fd < 0 ? fd : gfsi_local_stat_fd(local, path, fd, out, err);

    link[0] = '\0';
    if (rc < 0 || !out->link) {
        return rc;
    }

    ssize_t n = readlinkat(fd, "", text, sizeof(text) - 1);

    if (n < 0) {
        return gfsi_local_fail(local, path, errno, err);
    }
    text[n] = '\0';
    out->leads_out = !shown_text(local, path, text, link);
    if (out->leads_out) {
        memcpy(link, text, (size_t)n + 1);
    }
    take_text(link, out);
    return 0;
}

bool gfsi_local_link_stays(const struct gfsi_local *local, const char *path, const char *text)
{
    char shown[GFS_UFS_PATH_MAX];

    return text[0] != '\0' && shown_text(local, path, text, shown) && strcmp(shown, text) == 0;
}

bool gfsi_local_has_link(const struct gfsi_local *local, const char *path, const char *text,
                         char version[GFS_UFS_VERSION_MAX + 1])
{
    char link[GFS_UFS_PATH_MAX];
    struct gfs_ufs_stat stat;

    if (gfsi_local_look(local, path, &stat, link, NULL) != 0 || !stat.link ||
        strcmp(link, text) != 0) {
        return false;
    }
    memcpy(version, stat.version, sizeof(stat.version));
    return true;
}

int gfsi_local_link(void *mount, const char *path, char out[GFS_UFS_PATH_MAX], struct gfs_err *err)
{
    struct gfs_ufs_stat stat;
    int rc = gfsi_local_look(mount, path, &stat, out, err);

    return rc == 0 && !stat.link ? gfs_err_set(err, GFS_EINVAL, "%s is no symbolic link", path)
                                 : rc;
}
