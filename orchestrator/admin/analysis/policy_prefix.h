/* policy_prefix: the line by which a policy says that it belongs to one prefix.
 *
 * The line is a comment, because nodes of every release refuse unknown keys. No node reads it. It has the policy's
 * name, so a copy of the file under another name claims nothing. prefix_policies.h decides whether the claim counts. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_POLICY_PREFIX_H
#define ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_POLICY_PREFIX_H

#include "common/documents/types.h"

struct policy_prefix {
    bool is_claimed;
    bool is_old;     /* the prefix has a fitted policy now, and this one keeps the versions from before */
    bool is_further; /* the prefix has another policy, and a name gets this one only with --policy */
    char text[SECRET_NAME_MAX + 1]; /* "" covers all names, as in a root */
};

struct policy_prefix policy_prefix_read(struct bytes text, const char *policy_name);
struct policy_prefix policy_prefix_of(const struct document *policy); /* NULL claims nothing */
struct policy_prefix policy_prefix_claim(const char *prefix);
bool policy_prefix_is_own(const struct policy_prefix *claim); /* it is neither old nor further */
bool policy_prefix_is_same(const struct document *a, const struct document *b);
void policy_prefix_write(const char *policy_name, const struct policy_prefix *claim, struct buf *out);

#endif
