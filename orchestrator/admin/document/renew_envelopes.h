/* renew_envelopes: renews what is due in the folder `envelopes`, each envelope in its own file. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_DOCUMENT_RENEW_ENVELOPES_H
#define ENFILADE_ORCHESTRATOR_ADMIN_DOCUMENT_RENEW_ENVELOPES_H

#include "orchestrator/admin/document/keyring.h"
#include "orchestrator/admin/loader/loader.h"

struct renew_envelopes_counts {
    size_t renewed;
    size_t urgent; /* could not be renewed, and end soon */
    int urgent_code;
};

bool renew_envelopes_exist(const struct loader *l);
/* As far as the keys go; one that fails keeps no other from it, and the first few are named on stderr. It may take
 * minutes, and locks that folder alone: let go of other locks first, so that no revocation waits. Errors: the folder
 * cannot be locked or read. */
MUST_CHECK int renew_envelopes(const struct loader *l, const struct keyring *keys, uint64_t now_ms,
                               struct renew_envelopes_counts *ret, struct err *err);

#endif
