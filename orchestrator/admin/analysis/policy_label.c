/* policy_label: asks prefix_policies whose policy it is. */
#include "orchestrator/admin/analysis/policy_label.h"
#include "common/base/cleanup.h"
#include <ctype.h>

struct description policy_label(const struct prefix_policies *s, const char *policy)
{
    const struct document *d = prefix_policies_find(s, policy);
    const struct root_owner *o = prefix_policies_prefix_of(s, d);

    struct description label = {};
    if (o == NULL || o->prefix[0] == '\0')
        description_add(&label, "", "policy %s", policy);
    else if (policy_prefix_of(d).is_old)
        description_add(&label, "", "the old policy %s of %s", policy, o->prefix);
    else
        description_add(&label, "", "the policy of %s", o->prefix);
    return label;
}

struct description policy_label_capital(const struct prefix_policies *s, const char *policy)
{
    struct description label = policy_label(s, policy);
    label.text[0] = (char)toupper((unsigned char)label.text[0]);
    return label;
}

struct description policy_label_on(const struct shelf *shelf, const char *policy)
{
    CLEANUP(prefix_policies_done) struct prefix_policies s;
    prefix_policies_open_with_halted(&s, shelf);
    return policy_label(&s, policy);
}
