/* closure: searches the list, which is empty in a healthy network, and evaluates the factors that depend on a name. */
#include "common/admission/closure.h"
#include "common/documents/revoked.h"
#include "common/factors/leaves.h"
#include "common/factors/own_secrets.h"

const struct msg_closure *closure_of_stage(struct closure_list l, const char *policy, const char *template,
                                           uint64_t stage)
{
    for (size_t i = 0; i < l.count; i++) {
        const struct msg_closure *c = &l.at[i];
        const bool covers_stage = stage == 0 || c->stage == 0 || c->stage == stage;
        if (covers_stage && bytes_is(c->policy, policy) && bytes_is(c->template_name, template))
            return c;
    }
    return NULL;
}

const struct msg_closure *closure_of_envelope(struct closure_list l, const struct envelope *e)
{
    const struct msg_closure *found = NULL;
    for (size_t i = 0; i < e->sharing_count; i++) {
        const struct msg_closure *c = closure_of_stage(l, e->policy_name, e->sharings[i].template, 0);
        if (c == NULL)
            return NULL;
        if (found == NULL || c->awaits_enrolment != 0)
            found = c;
    }
    return found;
}

/* ---- the caller of one secret */

struct caller_search {
    const struct document *status;
    const char *secret_name;
    struct own_secrets_caller revoked; /* the last one that was found */
};

static bool may_meet(struct caller_search *s, const struct factor *leaf)
{
    const struct own_secrets_terms *t = own_secrets_of(leaf);
    if (t == NULL)
        return true;

    const struct own_secrets_caller caller = own_secrets_caller(t, s->secret_name);
    if (caller.text[0] == '\0')
        return false;
    if (t->token != NULL || revoked_check_device(s->status, bytes_str(caller.text), NULL) != ERR_REVOKED)
        return true;

    s->revoked = caller;
    return false;
}

static bool may_pass(struct caller_search *s, const struct policy_template *t)
{
    for (size_t stage = 0; stage < t->stage_count; stage++) {
        const struct factor *tree = &t->stages[stage].factors, *leaves[FACTOR_LEAVES_MAX];
        const size_t count = factors_leaves(tree, leaves);
        uint64_t met = 0;
        for (size_t i = 0; i < count; i++)
            met |= (uint64_t)may_meet(s, leaves[i]) << i;

        if (!factors_hold(tree, met))
            return false;
    }
    return true;
}

int closure_check_caller(const struct document *status, const struct policy *p, const struct envelope *e,
                         struct err *err)
{
    struct caller_search s = {.status = status, .secret_name = e->secret_name};
    for (const struct policy_template *t = p->templates; t < p->templates + p->template_count; t++) {
        if (envelope_sharing(e, t->name) == NULL)
            continue;
        if (may_pass(&s, t))
            return 0;
    }

    if (s.revoked.text[0] != '\0')
        return err_set(err, ERR_REVOKED, "its only caller, %s, is revoked; remove the secret, or lift the revocation",
                       s.revoked.text);
    return err_set(err, ERR_POLICY,
                   "it is below no caller's name, which `own_secrets` in policy %s requires; put it under another name",
                   e->policy_name);
}
