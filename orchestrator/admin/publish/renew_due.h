/* renew_due: renews the documents that are due, as far as a keyring can sign them.
 *
 * A round calls the three functions in this order. They name on stderr what they renew and what they cannot. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_PUBLISH_RENEW_DUE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_PUBLISH_RENEW_DUE_H

#include "orchestrator/admin/publish/keyring.h"
#include "orchestrator/admin/publish/publication.h"

struct renewal { /* the counts begin at zero */
    struct loader *documents;
    const struct keyring *ring;
    publication_check check; /* for renew_envelopes */
    bool keeps_dates;        /* likewise */
    size_t renewed_count;
    size_t urgent_count; /* documents that expire soon and could not be renewed */
    int urgent_code;     /* of the last of them */
};

/* Renews the root, roster, inventory, policies and envelopes on the shelf that are past half of their lifetime. It
 * continues after a failure, except in a test network, which should have all keys. */
MUST_CHECK int renew_due_documents(struct renewal *r, struct err *err);
/* Renews the status after an eighth of its lifetime, or if it would name other documents. */
MUST_CHECK int renew_due_status(struct renewal *r, uint64_t span_ms, struct err *err);
/* Releases the loader's lock, and renews the directory `envelopes`. It ends the round, so it also fails if anything
 * that expires soon could not be renewed. */
MUST_CHECK int renew_due_envelopes(struct renewal *r, struct err *err);

/* Prints "enfilade: WHAT TYPE NAME, version N, until TIME" on stderr. */
void renew_due_print(const char *what, const struct document *d);

#endif
