/* Objects from text: the YAML files beside this one, which are part of the program. runtime.yaml
 * explains the notation. Pure. */
#ifndef GFSI_CONTROLLER_KUBE_TEMPLATE_H
#define GFSI_CONTROLLER_KUBE_TEMPLATE_H

#include <jansson.h>
#include <stdbool.h>

/* The files; CMakeLists.txt makes them. */
extern const char gfsi_kube_runtime_yaml[];
extern const char gfsi_kube_volume_yaml[];
extern const char gfsi_kube_journal_yaml[];
extern const char gfsi_kube_cleanup_yaml[];
extern const char gfsi_kube_process_yaml[];
extern const char gfsi_kube_backup_yaml[];
extern const char gfsi_kube_helpers_yaml[];
extern const char gfsi_kube_restricted_yaml[];

/* A file as a tree; a new reference. NULL: out of memory. */
json_t *gfsi_kube_template(const char *yaml);

/* The tree with `values` in it; a new reference. NULL: out of memory, or `values` is NULL. */
json_t *gfsi_kube_fill(const json_t *template, const json_t *values);

/* A value for "if: <name>". */
void gfsi_kube_flag(json_t *values, const char *name, bool on);
#endif
