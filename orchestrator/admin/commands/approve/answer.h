/* answer: signs an approver's answer to one inbox item and sends it to the members of the stage. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_APPROVE_ANSWER_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_APPROVE_ANSWER_H

#include "orchestrator/admin/commands/approve/inbox.h"

#define ANSWER_LATE_REFUSAL "Your refusal is logged, and approvers will see it with later requests"

enum answer_output {
    ANSWER_TEXT,
    ANSWER_TEXT_IN_WATCH, /* The watch prints the request's ending itself. */
    ANSWER_JSON,
};

/* Builds the approval that answer_submit would sign. For a standing approval, yes signs the approval's own text and
 * no signs its withdrawal. comment is text that unicode_line_encode has produced, or NULL. */
void answer_draft(const struct inbox_item *m, bool is_yes, const char *comment, struct approval *ret);
/* Signs and sends the answer, and prints on stdout which nodes stored it. If too few stored it for it to take
 * effect, returns ERR_UNAVAILABLE or a member's error code. Also returns the errors of user_key_sign. It refills the
 * inbox to learn whether the request has ended or changed, so `m` must be a copy. */
MUST_CHECK int answer_submit(struct board_client *r, struct inbox *d, const struct inbox_item *m, bool is_yes,
                             const char *comment, enum answer_output output, struct err *err);
/* Sends a refusal to the members that remember an ended request, and prints nothing. Returns whether one stored it. */
bool answer_refuse_ended(struct board_client *r, const struct inbox_item *m, const char *comment);

#endif
