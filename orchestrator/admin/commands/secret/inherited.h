/* inherited: keeps a member of a team from choosing, unnoticed, the rules under which another member's value is stored.
 *
 * No document says who has chosen a rule. It follows from the versions that the nodes hold: a version's first signer
 * has put it, and whoever renews or reseals it chooses nothing. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_INHERITED_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_INHERITED_H

#include "orchestrator/admin/commands/secret/put_plan.h"

struct inherited_notice { /* what the user has been told about one name; zeroed at first */
    uint8_t hash[HASH_LEN];
    bool needs_answer;
};

/* Examines the rules that the plan inherits. If another key has chosen one, it warns and sets needs_answer, unless
 * *notice has the same warning already. Errors: ERR_USAGE if a holder would inherit what only a writer has chosen, or
 * without a terminal another member's unusual choice; and those of remote_secret_get. */
MUST_CHECK int inherited_check(struct remote *r, const struct put_plan *plan, struct inherited_notice *notice,
                               struct err *err);
/* Warns if the plan's policy is an old one, or belongs to another prefix, whoever has chosen it.
 * Returns true if this put gives the name another prefix's policy. */
bool inherited_warn_of_policy(const struct remote *r, const struct put_plan *plan, const struct put_choices *c);
/* On a terminal, asks whether to go on if *needs_answer is set. It clears that. ERR_USAGE unless the user agrees. */
MUST_CHECK int inherited_confirm(bool *needs_answer, struct err *err);

#endif
