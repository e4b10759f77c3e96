/* The ConfigMap that spec.hadoopConfig names: anybody who may write one. */
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <gfs/controller/object.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    json_t *json = json_pack("{s:s, s:s, s:{s:s}, s:{s:[{s:s}]}}", "apiVersion",
                             "data.fluid.io/v1alpha1", "kind", "Dataset", "metadata", "name", "a",
                             "spec", "mounts", "mountPoint", "hdfs://films/");
    struct gfs_object *dataset = NULL;
    json_t *map = json_pack("{s:{s:o}}", "data", "hdfs-site.xml",
                            json_stringn_nocheck(size > 0 ? (const char *)data : "", size));

    if (json != NULL && map != NULL && gfs_object_read(json, &dataset, NULL) == 0) {
        gfs_dataset_add_hadoop(dataset, dataset, map, NULL); /* any object can take the messages */
        for (size_t i = 0; i < dataset->dataset->mounts[0].options.n; i++) {
            const struct gfs_kv *kv = &dataset->dataset->mounts[0].options.items[i];

            if (strncmp(kv->key, "dfs.", 4) != 0 || strpbrk(kv->key, "\r\n") != NULL ||
                strpbrk(kv->value, "\r\n") != NULL) {
                abort();
            }
        }
    }

    gfs_object_free(dataset);
    json_decref(json);
    json_decref(map);
    return 0;
}
