/* proposal: compares a change that somebody else has proposed with the one that this machine has planned. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_PLAN_EDIT_PROPOSAL_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_PLAN_EDIT_PROPOSAL_H

#include "orchestrator/admin/change/change.h"
#include "orchestrator/admin/loader/loader.h"
#include "orchestrator/cli/description.h"
#include <jansson.h>

/* Does the proposal add, update or remove one of these names, also in a policy? `names` has a
 * member for each name, which is true if policies count for it (change_names_in_policy). Only such a proposal can match
 * the arguments. */
bool proposal_concerns(const struct change *proposal, json_t *names);
/* Likewise, but false if it only gives a further role to people whom the network has already. */
bool proposal_alters(const struct change *proposal, json_t *names);

/* Both return NULL, or a clause that says why the proposal must not be signed. The caller has checked that it starts
 * from the current documents (change_progress.h). `own` was planned for its date and with its lists of kept versions.
 */
const char *proposal_check_base(const struct change *proposal, const struct shelf *live, uint64_t now_ms);
const char *proposal_compare(const struct change *proposal, const struct change *own);

/* Returns such a clause, with the option to type, if a team has the same owners in another order. Otherwise it is
 * empty. */
struct description proposal_compare_order(const struct change *proposal, const struct change *own);

/* Prints on stderr the sentences that only one of the two descriptions has. */
void proposal_print_differences(const struct change *proposal, const struct change *own, const struct loader *live);

#endif
