/* Clients are not updated while the node plugin's DaemonSet rolls. A mount lives as long as the keeper or the client
 * has its FUSE device, so a node must not lose both pods at once. */
#ifndef GFSI_CONTROLLER_KUBE_PLUGIN_H
#define GFSI_CONTROLLER_KUBE_PLUGIN_H

#include "kubernetes/kube_priv.h"

#define GFSI_KUBE_PLUGIN "csi-nodeplugin-fluid" /* its name, and its label `app` */

/* A DaemonSet with the plugin's label has changed. On an informer's thread. */
void gfsi_kube_plugin_changed(struct gfsi_kube *k, const json_t *before, const json_t *now);

bool gfsi_kube_plugin_rolls(struct gfsi_kube *k);
/* Whether a node has a plugin of a former template, whoever is to replace it. */
bool gfsi_kube_plugin_is_outdated(struct gfsi_kube *k);

#endif
