/* protection: says what tokend still demands for a secret if every node's process is taken over. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_PROTECTION_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_PROTECTION_H

#include "orchestrator/admin/survey/survey.h"
#include "orchestrator/cli/json.h"

void protection_write(const struct survey *s, const struct document *envelope, const struct policy *p, bool is_full,
                      struct buf *out);
/* Does tokend demand fewer approvals for `envelope` than for `other`, or a TPM only for `other`? */
bool protection_is_weaker(const struct survey *s, const struct document *envelope, const struct policy *p,
                          const struct document *other, const struct policy *other_policy);
void protection_write_json(const struct survey *s, const struct document *envelope, const struct policy *p,
                           struct json *j);

#endif
