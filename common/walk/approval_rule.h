/* approval_rule: reads what tokend's list demands of the approvals for one template of a policy.
 *
 * Numbers are big-endian, and names are padded as in tpm_list.h. A policy has a rule for each template, or none.
 *
 *   rule      [64] the policy, [64] the template, [64] its last stage, u8 that stage's number, u8 the count of
 *             approvals, u32 length, each unrevoked approver
 *   approver  [32] the public key, u32 length, [64] for each workload whose requests this person cannot approve.
 *             The empty name stands for all that are not enrolled.
 *
 * All results are views into the list's bytes. */
#ifndef ENFILADE_WALK_APPROVAL_RULE_H
#define ENFILADE_WALK_APPROVAL_RULE_H

#include "common/walk/context.h"

struct approval_rule {
    struct bytes policy, template, stage_name, approvers;
    uint8_t stage, count;
};

MUST_CHECK int approval_rule_next(struct cursor *rules, struct approval_rule *ret); /* ERR_FORMAT */
/* Errors: ERR_NOT_FOUND (the policy has no rule), ERR_POLICY (it has none for this template), ERR_FORMAT. */
MUST_CHECK int approval_rule_find(struct bytes rules, struct bytes policy, struct bytes template,
                                  struct approval_rule *ret);
/* Returns whether the person with this key may approve a request of this workload. */
bool approval_rule_admits(const struct approval_rule *r, struct bytes key, struct bytes workload);

#endif
