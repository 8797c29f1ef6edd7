/* put_plan: decides how `secret put` seals the next version: its policy, operation, templates and members. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_PUT_PLAN_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_PUT_PLAN_H

#include "orchestrator/admin/analysis/members.h"
#include "orchestrator/admin/change/own_removal.h"
#include "orchestrator/admin/commands/secret/named.h"
#include "orchestrator/admin/commands/secret/token_key.h"
#include "orchestrator/cli/description.h"

struct put_choices { /* from the options; NULL: as in the previous version, or else the default */
    const char *policy, *operation, *weakest;
    const char *earlier;               /* see earlier.h; it is never inherited */
    uint64_t end_ms;                   /* for earlier_check; it is never inherited either, and 0 keeps the date */
    bool is_for_new_secrets;           /* the plan ignores any previous version, and `held` is empty */
    const struct token_key *token_key; /* NULL: the version is a value */
    bool allows_outage;
};

enum put_rule { PUT_RULE_POLICY, PUT_RULE_OPERATION, PUT_RULE_WEAKEST, PUT_RULES };

struct put_plan { /* a zeroed one is empty */
    struct named secret;
    struct document *policy, *roster, *status; /* references */
    bool *is_up, *has_failed_token; /* for each node of the roster; a node that was slow to answer has neither */
    bool *is_leaving;               /* likewise: a signed change removes it */
    bool *is_leaving_now;           /* the same, without the nodes that wait for their successors to join */
    struct remote_secret held;      /* from remote_secret_get_latest */
    struct change_pending pending;  /* from own_removal_read */
    bool inherits[PUT_RULES];       /* the rule is that of held.latest, and a new name could get another */
    bool is_unusual[PUT_RULES];     /* held.latest has not its prefix's policy, or not that policy's first operation */
    struct err unclear;             /* why the user must name a rule before a version is stored; or code 0 */
    const char *warning;            /* how the rules of the new version and of an earlier one differ; or NULL */
    name_text operation;
    struct seal_stage stages[STAGES_ALL_MAX];
    size_t stage_count;
    struct envelope outline; /* has only the names of the secret, the policy and the templates, for next_readers.h */
};

/* Sends the reads of put_plan_make ahead, with the next remote_sync (remote_early.h). */
void put_plan_ask_early(struct remote *r, const char *name);
/* ERR_POLICY if the root does not give this name to the remote's key. */
MUST_CHECK int put_plan_check_name(const struct remote *r, const struct named *n, struct err *err);
/* Replaces *plan by a plan for the remote's last sync and its key.
 *
 * Errors: ERR_POLICY if the name belongs to another owner, or the key has not signed the policy's current version.
 * ERR_USAGE if a choice is wrong or needed. Also those of members_choose and of the remote. */
MUST_CHECK int put_plan_make(struct remote *r, const char *name, const struct put_choices *choices,
                             struct put_plan *plan, struct err *err);
/* Call this before keeping an existing version in place of a new one. Returns ERR_STALE if the choices name a policy,
 * an operation or a weakest template that differs from that version's. */
MUST_CHECK int put_plan_check_kept(const struct put_choices *choices, const struct envelope *kept, struct err *err);
/* Returns plan->warning, which must not be NULL, with any advice for the version that was stored. */
struct description put_plan_warning(const struct put_plan *plan, uint64_t version);
bool put_plan_is_special(const struct envelope *e); /* Is it pinned, or does it refer to a token key? */
bool put_plan_is_move(const struct put_plan *plan); /* Is the name new, or does it get another policy? */
void put_plan_done(struct put_plan *plan);

/* For --if-absent: ERR_STALE if the current version has other rules than the choices, or has expired. */
MUST_CHECK int put_plan_check_present(const struct put_choices *choices, const struct document *current,
                                      struct err *err);

#endif
