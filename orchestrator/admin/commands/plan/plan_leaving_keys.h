/* plan_leaving_keys: revokes the keys that lose their last role while a policy lists them. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_PLAN_PLAN_LEAVING_KEYS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_PLAN_PLAN_LEAVING_KEYS_H

#include "orchestrator/admin/change/change_draft.h"
#include "orchestrator/admin/change/change_words.h"

#define PLAN_LEAVING_KEYS_ROW(type, member)                                                                            \
    OPTION_TEXT(type, member, "in-policies", "revoke|keep",                                                            \
                "What becomes of a key that loses its last role while a policy lists it, such as an approver's. "      \
                "Default: revoke it for good, unless that would close a secret. You must then choose.")

/* In these functions, `choice` is the value of that option, or NULL. */

struct planning;
/* Adds the revocations to the open phase. ERR_USAGE: the choice is unknown. */
MUST_CHECK int plan_leaving_keys_revoke(const struct planning *p, const char *choice, struct change_draft *d,
                                        struct err *err);
/* ERR_USAGE if the described change closes secrets by such a revocation, and the user has not chosen that. */
MUST_CHECK int plan_leaving_keys_check(const struct change_words *w, const char *choice, struct err *err);

#endif
