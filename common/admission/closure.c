/* closure: searches the list, which is empty in a healthy network. */
#include "common/admission/closure.h"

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
