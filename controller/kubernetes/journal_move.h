/* Moves the journal of a single master off a node that is being drained: docs/decisions/059-moving-a-journal.md.
 *
 *   node drained ──▶ receiver runs ──▶ sender runs ──▶ receiver has succeeded ──▶ old volume annotated ──▶ claim replaced
 *                         ▲                 │ either fails                         (the copy counts)        (journals.c)
 *                         └──── a pause ────┘
 *
 * Each step follows from pods and volumes alone, so another controller can take the next. */
#ifndef GFSI_CONTROLLER_KUBE_JOURNAL_MOVE_H
#define GFSI_CONTROLLER_KUBE_JOURNAL_MOVE_H

#include "kubernetes/kube_priv.h"

/* Takes the next step, and corrects kept->master_may_leave: after gfsi_kube_guard_single_master, whose `mounted` it gets. */
int gfsi_kube_move_journal(struct gfsi_kube_round *r, bool mounted);

#endif
