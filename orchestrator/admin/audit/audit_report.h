/* audit_report: the steps of `audit report` that `audit lookup` takes too. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_AUDIT_AUDIT_REPORT_H
#define ENFILADE_ORCHESTRATOR_ADMIN_AUDIT_AUDIT_REPORT_H

#include "orchestrator/admin/admin.h"
#include "orchestrator/admin/audit/walk_history.h"
#include "orchestrator/admin/loader/loader.h"

/* Reads the logs and lists the walks that pass the options and the digest and point in c->filter; the rest of *c is
 * zero before. What is missing or altered goes to stderr and into *ret_exit. j (may be NULL) gets the gaps, and then
 * the walks. walk_history_done, also after an error. */
MUST_CHECK int report_gather(const struct audit_given *g, struct loader *shelf, struct walk_history *c, struct json *j,
                             int *ret_exit, struct err *err);
/* A row with all the keys that every walk has, so that readers of the array need no second case. */
void report_put_gap(struct json *j, const struct gap *gap);

#endif
