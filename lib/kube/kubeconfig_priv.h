/* Reading kubeconfig files. An error names file and line, and never a credential. */
#ifndef GFSI_KUBE_KUBECONFIG_PRIV_H
#define GFSI_KUBE_KUBECONFIG_PRIV_H

#include <limits.h>

#include <gfs/kube/config.h>
#include <gfs/yaml/yaml.h>

#define GFSI_KUBECONFIG_FILES_MAX 64

struct gfsi_kube_file {
    char *path;
    struct gfs_yaml yaml;
};

struct gfsi_kube_loader {
    struct gfsi_kube_file files[GFSI_KUBECONFIG_FILES_MAX]; /* in the order of precedence */
    size_t n;
    const char *names; /* of all files, as the user gave them */
    struct gfs_err *err;
    int error; /* sticky: the first one is reported */
};

/* A mapping in a file. `json` is NULL for one that is absent or null. */
struct gfsi_kube_section {
    struct gfsi_kube_loader *loader;
    const struct gfsi_kube_file *file;
    json_t *json;
    int line; /* for errors about a field that is absent */
};

/* The files of $KUBECONFIG, merged. *found is false, with GFS_ENOENT, when none of them exists. */
int gfsi_kubeconfig_load_list(const char *list, bool *found, struct gfs_kube_config *out,
                              struct gfs_err *err);

/* kubeconfig_entries.c. The user comes first: a client certificate decides the scheme of a server that names none. */
void gfsi_kubeconfig_user(const struct gfsi_kube_section *user, struct gfs_kube_config *config);
void gfsi_kubeconfig_cluster(const struct gfsi_kube_section *cluster,
                             struct gfs_kube_config *config);

/* kubeconfig_fields.c. A reader returns NULL or false for a field that is absent, null, "" or wrong; a wrong one also sets the
 * loader's error. Results are borrowed from the file. */
json_t *gfsi_kubeconfig_member(const struct gfsi_kube_section *s, const char *key);
json_t *gfsi_kubeconfig_typed(const struct gfsi_kube_section *s, const char *key, json_type type);
/* Numbers and booleans count as they are written. */
const char *gfsi_kubeconfig_text(const struct gfsi_kube_section *s, const char *key);
/* Without control characters: for URLs, headers and messages. */
const char *gfsi_kubeconfig_line(const struct gfsi_kube_section *s, const char *key);
/* A relative name starts at the directory of the kubeconfig that has it. */
bool gfsi_kubeconfig_path(const struct gfsi_kube_section *s, const char *key, char out[PATH_MAX]);

/* Sets the loader's error, at the line of `key`, which may be NULL. */
void gfsi_kubeconfig_refuse(const struct gfsi_kube_section *s, const char *key, int code,
                            const char *fmt, ...) __attribute__((format(printf, 4, 5)));
/* client-go skips unknown fields silently, and a misspelt `tokenFile` ends as a 403. `known` has blanks around each name. */
void gfsi_kubeconfig_warn_unknown(const struct gfsi_kube_section *s, const char *known);
/* strdup that accepts NULL, and sets the loader's error. */
char *gfsi_kubeconfig_copy(struct gfsi_kube_loader *l, const char *text);

#endif
