/* Lists whose elements have names, as containers, volumes and ports do. */
#ifndef GFS_KUBE_NAMED_H
#define GFS_KUBE_NAMED_H

#include <jansson.h>

#ifdef __cplusplus
extern "C" {
#endif

/* The element whose member "name" is `name`; NULL when missing. Borrowed. */
json_t *gfs_kube_named(const json_t *array, const char *name);

#ifdef __cplusplus
}
#endif

#endif
