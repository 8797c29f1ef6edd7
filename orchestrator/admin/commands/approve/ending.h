/* ending: decides from the members' reports whether a request is over, and says how it has ended.
 *
 * Only the approvers' answers are signed. Everything else is printed with the names of the nodes that claim it. A
 * request without a signed answer that decides it is not over while any member reports that its workload waits. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_APPROVE_ENDING_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_APPROVE_ENDING_H

#include "orchestrator/admin/commands/approve/inbox.h"

struct ending {                             /* valid until the next inbox_fill */
    const struct inbox_item *listed;        /* the request as the inbox has it now, or NULL */
    struct approval_tally tally;            /* the answers, which outlast the listing */
    enum request_ending reported[SLOT_MAX]; /* by each member */
    enum request_ending kind;               /* the weightiest; REQUEST_PENDING if nobody reports one */
    bool is_over;
    bool is_decided; /* by a signed refusal or by enough grants, so that the other members' reports do not matter */
    bool is_final;   /* no answer can have an effect any more */
};

/* `m` is a request, and may be a copy from an earlier inbox. */
struct ending ending_read(const struct inbox *d, const struct board_client *r, const struct inbox_item *m);
void ending_print(const struct inbox_item *m, const struct ending *e); /* on stdout, if it is over */
void ending_print_json(const struct inbox_item *m, const struct ending *e);

#endif
