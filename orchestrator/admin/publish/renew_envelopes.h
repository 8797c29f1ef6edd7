/* renew_envelopes: renews the envelopes in the directory `envelopes` that are due, each in its own file. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_PUBLISH_RENEW_ENVELOPES_H
#define ENFILADE_ORCHESTRATOR_ADMIN_PUBLISH_RENEW_ENVELOPES_H

#include "orchestrator/admin/loader/loader.h"
#include "orchestrator/admin/publish/keyring.h"
#include "orchestrator/admin/publish/publication.h"

struct renew_envelopes_counts {
    size_t renewed;
    size_t urgent; /* could not be renewed, and expire soon */
    int urgent_code;
};

/* Returns true, and says so on stderr, if this is a version of a secret that has expired. Its owner may have meant that
 * date, so only a command that names it may reopen it. */
bool renew_envelopes_skip_expired(const struct document *d, uint64_t now_ms);
/* Says on stderr which secret this renewal has extended, and until when. */
void renew_envelopes_print(const struct document *d);
bool renew_envelopes_exist(const struct loader *l);
/* Renews the envelopes that `keys` can sign. It continues after a failure, and names the first few on stderr. It may
 * take minutes and locks only that directory, so release other locks first or a revocation would have to wait. It
 * fails if the directory cannot be locked or read. `check` may be NULL, and only warns, because a renewal that lasts
 * for a while is better than none. With keeps_dates, a version is due only if an earlier release has stored it with
 * a default date, also if that has passed. */
MUST_CHECK int renew_envelopes(const struct loader *l, const struct keyring *keys, publication_check check,
                               bool keeps_dates, uint64_t now_ms, struct renew_envelopes_counts *ret, struct err *err);

#endif
