/* Before all pods of a runtime are replaced at once, a short-lived pod on each of their nodes has the new image pulled there and
 * checks its protocol level. These pods stay until the sets are applied, so another controller finds their results. */
#ifndef GFSI_CONTROLLER_KUBE_PULL_H
#define GFSI_CONTROLLER_KUBE_PULL_H

#include "kubernetes/kube_priv.h"

struct gfsi_kube_pull {
    /* The worst of all nodes. */
    enum { GFSI_PULL_DONE, GFSI_PULL_WAITS, GFSI_PULL_OTHER_LEVEL } state;
    char text[GFS_ERR_TEXT_MAX]; /* why it is not done */
};

/* Creates the pods that are missing, and deletes those of images that are no longer wanted. Nodes that are down are left out. */
int gfsi_kube_pull_images(struct gfsi_kube_round *r, struct gfsi_kube_pull *out);

int gfsi_kube_delete_pullers(struct gfsi_kube_round *r);

#endif
