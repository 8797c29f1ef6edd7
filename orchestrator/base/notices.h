/* notices: warnings for the workload. They are stored until an observer is set, and each is delivered once. */
#ifndef ENFILADE_ORCHESTRATOR_NOTICES_H
#define ENFILADE_ORCHESTRATOR_NOTICES_H

#include "common/base/err.h"
#include "orchestrator/enfilade.h"

#define NOTICES_MAX 64 /* beyond that, the oldest is dropped */
/* Notices of these two kinds are delivered whenever their text changes. */
#define NOTICES_APPROVALS "approvals"
#define NOTICES_FILES "files"

#define NOTICES_NEEDS "needs" /* a need names a region that has no node */

struct notice {
    struct enf_notice view; /* its strings point to the next two members */
    char name[256], text[ERR_TEXT_MAX];
};

struct notices {
    struct notice *at[NOTICES_MAX];
    size_t count;
    enf_notice_observer observer;
    void *arg;
};

/* Copies and delivers a notice. It is suppressed if one about the same subject and expiry time was already delivered
 * with at least this severity. It then returns false. `what` must be a string literal. */
bool notices_add(struct notices *n, const struct enf_notice *notice);
void notices_observe(struct notices *n, enf_notice_observer observer, void *arg); /* also replays the stored ones */
void notices_done(struct notices *n);

#endif
