/* withdrawal_report: shows the signer of a status what --withdraw-older withdraws. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_FILES_WITHDRAWAL_REPORT_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_FILES_WITHDRAWAL_REPORT_H

#include "orchestrator/admin/loader/loader.h"

/* Prints the list on stderr. Call it while the shelf still has the previous status. ret_is_empty may be NULL.
 * Returns the errors of envelope_index_each_of. */
MUST_CHECK int withdrawal_report_print(const struct loader *l, bool *ret_is_empty, struct err *err);

#endif
