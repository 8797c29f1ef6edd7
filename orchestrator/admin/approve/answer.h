/* answer: signs an approver's yes or no to one matter, and hands it to the members. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_APPROVE_ANSWER_H
#define ENFILADE_ORCHESTRATOR_ADMIN_APPROVE_ANSWER_H

#include "orchestrator/admin/approve/inbox.h"

/* What would be signed now. To a standing approval a yes is its own text, and a no its withdrawal. comment: checked
 * words, or NULL. */
void answer_draft(const struct inbox_item *m, bool is_yes, const char *comment, struct approval *ret);
/* Says on stdout who has it. ERR_UNAVAILABLE, or a member's code, when too few do for it to have its effect; the
 * pen's errors. */
MUST_CHECK int answer_submit(struct board_client *r, const struct inbox_item *m, bool is_yes, const char *comment,
                             bool as_json, struct err *err);

#endif
