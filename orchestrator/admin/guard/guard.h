/* guard: finds the versions of secrets that new documents would close, and the quorums that they would break.
 *
 * Every command that changes a roster, a policy or a node's keys asks guard_check. It covers every version that can be
 * read, not only the newest, and counts a node only if its HSM works. If it cannot check something, it reports that as
 * a finding too. The verdict on one envelope comes from common/admission/impact.h and guard_readers.h. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_GUARD_GUARD_H
#define ENFILADE_ORCHESTRATOR_ADMIN_GUARD_GUARD_H

#include "orchestrator/admin/guard/guard_question.h"
#include "orchestrator/admin/guard/guard_report.h"

/* Fills *ret with the findings. If the change can close nothing, it contacts no node and reads no envelope.
 * Call guard_report_done also after a failure. ERR_NOMEM. */
MUST_CHECK int guard_check(const struct guard_question *q, struct guard_report *ret, struct err *err);

#endif
