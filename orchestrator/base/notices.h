/* notices: what a workload should hear while all still works: kept until somebody listens, and each said once. */
#ifndef ENFILADE_ORCHESTRATOR_NOTICES_H
#define ENFILADE_ORCHESTRATOR_NOTICES_H

#include "common/base/err.h"
#include "orchestrator/enfilade.h"

#define NOTICES_MAX 64 /* the oldest makes room */
/* Two kinds of `what` are said whenever their text is new. */
#define NOTICES_APPROVALS "approvals"
#define NOTICES_FILES "files"

struct notice {
    struct enf_notice view; /* its strings are the two below */
    char name[256], text[ERR_TEXT_MAX];
};

struct notices {
    struct notice *at[NOTICES_MAX];
    size_t count;
    enf_notice_observer observer;
    void *arg;
};

/* Copied. What was said already, of this severity or a higher one and with the same end, is not said again. `what` must
 * be a literal. */
void notices_add(struct notices *n, const struct enf_notice *notice);
void notices_observe(struct notices *n, enf_notice_observer observer, void *arg); /* tells those that are here */
void notices_done(struct notices *n);

#endif
