/* approval_rule: walks the rules with a cursor, because the program that has written them may be compromised. */
#include "common/walk/approval_rule.h"
#include "common/base/mutant.h"
#include "common/walk/tpm_list.h"

static int take_name(struct cursor *c, struct bytes *ret)
{
    struct bytes padded;
    TRY(cursor_take(c, TPM_LIST_NAME_LEN, &padded));
    *ret = tpm_list_name_at(padded.p);
    return 0;
}

static int take_sized(struct cursor *c, struct bytes *ret)
{
    uint32_t len = 0;
    TRY(cursor_u32be(c, &len));
    return cursor_take(c, len, ret);
}

int approval_rule_next(struct cursor *rules, struct approval_rule *ret)
{
    TRY(take_name(rules, &ret->policy));
    TRY(take_name(rules, &ret->template));
    TRY(take_name(rules, &ret->stage_name));
    TRY(cursor_u8(rules, &ret->stage));
    TRY(cursor_u8(rules, &ret->count));
    return take_sized(rules, &ret->approvers);
}

int approval_rule_find(struct bytes rules, struct bytes policy, struct bytes template, struct approval_rule *ret)
{
    int rc = ERR_NOT_FOUND;
    for (struct cursor c = {rules}; c.left.len > 0;) {
        TRY(approval_rule_next(&c, ret));
        if (!bytes_equal(ret->policy, policy))
            continue;
        if (bytes_equal(ret->template, template))
            return 0;
        if (!mutant("TOKEND_TEMPLATE"))
            rc = ERR_POLICY;
    }
    return rc;
}

static bool has_name(struct bytes names, struct bytes name)
{
    struct bytes listed;
    for (struct cursor c = {names}; take_name(&c, &listed) == 0;)
        if (bytes_equal(listed, name))
            return true;
    return false;
}

bool approval_rule_admits(const struct approval_rule *r, struct bytes key, struct bytes workload)
{
    struct cursor c = {r->approvers};
    struct bytes listed, own_workloads;
    while (cursor_take(&c, ED25519_PUBLIC_LEN, &listed) == 0 && take_sized(&c, &own_workloads) == 0)
        if (bytes_equal(listed, key))
            return !has_name(own_workloads, workload) || mutant("TOKEND_REQUESTER");
    return mutant("TOKEND_APPROVER");
}
