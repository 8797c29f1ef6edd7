/* proof_commands: what the files of `audit report --proof` and `audit verify --root` share. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_AUDIT_PROOF_COMMANDS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_AUDIT_PROOF_COMMANDS_H

#include "orchestrator/admin/commands/audit/audit.h"
#include "orchestrator/admin/ledger/proof.h"

/* proof_summary.c: appends the first lines, or the first row of the JSON. It reorders the walks. ERR_NOMEM. */
MUST_CHECK int proof_summary(struct proof *p, bool json, bool with_trust, struct buf *out, struct err *err);
void proof_put_text(struct json *j, const char *key, struct bytes text); /* null if it is empty */

/* These return what command.run returns. until_ms may be UINT64_MAX. */
int proof_print(struct proof *p, bool with_walks, bool json, struct err *err);
int proof_verify_file(const char *path, const struct audit_given *g, struct err *err);
int proof_make(const struct audit_given *g, uint64_t since_ms, uint64_t until_ms, struct err *err);

#endif
