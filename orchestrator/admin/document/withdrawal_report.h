/* withdrawal_report: tells the signer of a status what --withdraw-older withdraws. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_DOCUMENT_WITHDRAWAL_REPORT_H
#define ENFILADE_ORCHESTRATOR_ADMIN_DOCUMENT_WITHDRAWAL_REPORT_H

#include "orchestrator/admin/loader/loader.h"

/* Call it while the shelf still has the previous status; documents is its folder, or NULL. Prints on stderr, a warning
 * if nothing is withdrawn. envelope_index_each_of's errors. */
MUST_CHECK int withdrawal_report_print(const struct loader *l, struct err *err);

#endif
