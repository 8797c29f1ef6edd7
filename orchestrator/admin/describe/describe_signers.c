/* describe_signers: says why a change needs the signatures of owners, which change_signatures.c asks for. */
#include "common/documents/secret_name.h"
#include "common/documents/team.h"
#include "orchestrator/admin/analysis/access_workloads.h"
#include "orchestrator/admin/analysis/policy_approvers.h"
#include "orchestrator/admin/change/change_signatures.h"
#include "orchestrator/admin/describe/describe_inside.h"

static bool gets_members(const struct root *before, const struct root *after, const struct root_owner *o)
{
    for (size_t i = before->team_line_count; i < after->team_line_count; i++)
        if (after->team_lines[i].role != TEAM_REMOVED &&
            team_line_is_of(&after->team_lines[i], o->key.public, o->prefix))
            return true;
    return false;
}

static struct access_names find_new_policies(const struct change *c, const struct root_owner *o, bool *ret_can_wait)
{
    struct access_names names = {.count = 0};
    *ret_can_wait = true;
    for (const struct change_document *d = c->documents; d < c->documents + c->document_count; d++) {
        const bool is_new = d->before == NULL || d->before->version != d->next->version;
        if (d->next->type != DOCUMENT_POLICY || !is_new || !policy_approvers_needs_owner(d->next, o))
            continue;

        access_names_add(&names, d->next->name);
        *ret_can_wait &= change_can_sign_later(c, d, o);
    }
    return names;
}

void describe_signers(const struct change *c, struct change_words *w)
{
    const struct root *before = &c->base_root->root, *after = &change_last_root(c)->root;
    if (before->is_founding)
        return;

    for (const struct root_owner *o = after->owners; o != NULL && o < after->owners + after->owner_count; o++) {
        const bool is_new = !root_owner_has_key(root_find_prefix(before, o->prefix), o->key.public);
        const bool has_grants = gets_members(before, after, o);
        bool can_wait = false;
        const struct access_names policies = find_new_policies(c, o, &can_wait);
        if (has_grants && is_new)
            change_words_add(w, WORDS_SIGNERS,
                             "%s must sign, because that key will identify %s*, and only it can add the other members. "
                             "A prefix takes the first named key that no other prefix has, if there is one.",
                             change_key_name(c->network, &o->key), o->prefix);
        else if (has_grants)
            change_words_add(w, WORDS_SIGNERS, "One of the present owners of %s* must agree to its new members.",
                             o->prefix);
        else if (policies.count > 0 && can_wait)
            change_words_add(w, WORDS_SIGNERS,
                             "Nothing can be stored under policy %s until %s has signed it. The change does not wait "
                             "for that signature, "
                             "which the same command adds later.",
                             access_names_describe(&policies).text, change_key_name(c->network, &o->key));
        else if (policies.count > 0)
            change_words_add(w, WORDS_SIGNERS, "An owner of %s* must agree to the rules of policy %s.", o->prefix,
                             access_names_describe(&policies).text);
    }
}
