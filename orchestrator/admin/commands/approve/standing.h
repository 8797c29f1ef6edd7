/* standing: drafts a standing approval from the options of `approve standing`. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_APPROVE_STANDING_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_APPROVE_STANDING_H

#include "orchestrator/admin/commands/approve/inbox.h"
#include "orchestrator/cli/cli.h"

struct standing_options { /* each may be NULL, or empty */
    const char *operation, *secret, *stage, *uses, *until, *comment;
    struct cli_list devices, nodes;
};

/* Call it after inbox_fill, which fetches the documents. *ret borrows from the shelf. Errors: ERR_USAGE,
 * ERR_NOT_FOUND, ERR_UNAVAILABLE. */
MUST_CHECK int standing_draft(const struct standing_options *w, struct board_client *r, struct inbox_item *ret,
                              struct err *err);

#endif
