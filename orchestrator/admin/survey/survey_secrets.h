/* survey_secrets: works out how many more node failures each secret tolerates. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_SURVEY_SURVEY_SECRETS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_SURVEY_SURVEY_SECRETS_H

#include "common/admission/tolerance.h"
#include "orchestrator/admin/survey/survey.h"
#include "orchestrator/cli/description.h"

/* Call it after survey_nodes_take. The nodes' failures go into s->secrets_error. */
void survey_secrets_take(struct survey *s);
void survey_secrets_done(struct survey *s);
/* Fills in a secret of which only `envelope` is set. A brief survey ignores the copies of a large value. */
void survey_secrets_examine(struct survey *s, struct survey_secret *secret);

/* Is it a token key that tolerates no failure only because it was put into a single node's HSM? That is by design. */
bool survey_secrets_is_single_key(const struct survey_secret *secret);
const struct survey_secret *survey_secrets_weakest(const struct survey *s); /* such a key only if there is no other */
struct description survey_secrets_owners(const struct survey *s, const struct survey_secret *secret);
/* Returns true if the secret cannot be opened, has lost a member, has an unverified share, or tolerates no failure and
 * is no such key. */
bool survey_secrets_is_at_risk(const struct survey_secret *secret);
bool survey_secrets_is_closed(const struct survey_secret *secret); /* it has not expired, but cannot be opened */

/* Do all HSM nodes that answer say that the envelope's policy admits no enrolled workload? */
bool survey_secrets_awaits_workload(const struct survey *s, const struct envelope *e);
struct description survey_secrets_advise_workload(const struct survey *s,
                                                  const struct envelope *e); /* how to add one */

enum survey_key {
    SURVEY_KEY_NO_FAULT, /* the node has the token key, is not meant to have it, or did not answer */
    SURVEY_KEY_UNKNOWN,  /* it has not listed its keys */
    SURVEY_KEY_MISSING,
};
enum survey_key survey_secrets_key(const struct survey_node *n, const struct document *envelope);

struct survey_stage {            /* one stage of survey_secret.sharing */
    const char *fault[SLOT_MAX]; /* for each member: NULL if it serves this stage, else a few words */
    int serving_count;
    int margin;                /* negative: the number of members that are missing */
    char why[SURVEY_TEXT_MAX]; /* what limits it */
    bool is_limited_by_mirrors;
    int down_count;                    /* the members that are unreachable or removed */
    const struct msg_closure *closure; /* NULL, or why a member that works lets nobody pass */
};
struct survey_stage survey_secrets_stage(const struct survey *s, const struct survey_secret *secret, size_t index);
/* Returns what the current policy asks at that stage, or NULL. */
const struct policy_stage *survey_secrets_rules(const struct survey_secret *secret, size_t index);

#endif
