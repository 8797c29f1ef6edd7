/* repair_plans: keeps the list of which successor is meant for which node, so that no two nodes get the same one.
 *
 * The order is: the roster's lines, the operators' consents, the options and signed changes, and then what this pass
 * has asked for. Of two plans that conflict, the earlier one counts. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_REPAIR_REPAIR_PLANS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_REPAIR_REPAIR_PLANS_H

#include "common/admission/successor.h"
#include "orchestrator/admin/remote/remote_rosters.h"

#define REPAIR_PLANS_MAX 4096u
#define REPAIR_PLANS_SEARCHES 32u /* whose results are kept */

struct repair_plans { /* set `remote`, and zero the rest */
    struct remote *remote;
    struct successor_pair at[REPAIR_PLANS_MAX];
    bool is_open[REPAIR_PLANS_MAX]; /* this pass has found a share that is still to be repaired in this way */
    size_t count;

    /* Bit k of conflicts[i] is set if plan i could repair a share of an envelope that has the node searched[k] in
     * another stage. */
    name_text searched[REPAIR_PLANS_SEARCHES];
    uint32_t conflicts[REPAIR_PLANS_MAX];
    size_t search_count;
    struct remote_rosters rosters;
};

/* Appends a plan, unless it is there already or the list is full. Set is_open if it is known to be open. */
void repair_plans_add(struct repair_plans *p, const char *replaced, const char *successor, bool is_open);
bool repair_plans_has(const struct repair_plans *p, const char *replaced, const char *successor);
/* Returns a request that respects all plans. */
struct successor_request repair_plans_request(struct repair_plans *p, size_t stage, unsigned slot,
                                              const char *successor);
/* Call this before asking operators for a consent, because a consent covers all envelopes. Returns ERR_CHAIN if an
 * earlier plan has the same successor, and either is open or applies to an envelope that has `replaced` in another
 * stage. Other errors are those of fetching the envelopes. */
MUST_CHECK int repair_plans_check_free(struct repair_plans *p, const char *replaced, const char *successor,
                                       struct err *err);

#endif
