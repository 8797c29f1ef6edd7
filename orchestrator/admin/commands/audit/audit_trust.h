/* audit_trust: whose signatures count: each log with its mirrors and quorum, from tlog-policy files or from the roster.
 */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_AUDIT_AUDIT_TRUST_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_AUDIT_AUDIT_TRUST_H

#include "common/ledger/policy_file.h"
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/commands/audit/audit.h"
#include "orchestrator/admin/commands/audit/history.h"
#include "orchestrator/admin/loader/loader.h"

struct audit_log {
    struct note_key log;
    struct quorum quorum;
    bool demanded; /* a policy file was given: a receipt without its quorum does not hold */
};
struct audit_trust {
    struct audit_log *logs;
    size_t count;
};
/* From the policy files if there are any, else from the newest roster alone: a removed node's key does not count. */
MUST_CHECK int audit_trust_in_force(const struct audit_given *g, struct loader *shelf, struct audit_trust *ret,
                                    struct err *err);
/* Every log of any roster, each by history_roster_of. ERR_NOMEM. */
MUST_CHECK int audit_trust_history(const struct history *h, struct audit_trust *ret, struct err *err);
/* From the policy files if there are any, and *ret_history stays empty; else from the history, which is loaded. Only
 * after success: history_done and audit_trust_done. */
MUST_CHECK int audit_trust_gather(const struct audit_given *g, struct loader *shelf, struct history *ret_history,
                                  struct audit_trust *ret, struct err *err);
/* The tlog-policy of that log by one roster, in force or not. ERR_NOT_FOUND: no such HSM node in it. ERR_QUORUM: nobody
 * mirrors it there, and the text says `quorum none`. */
MUST_CHECK int audit_trust_roster(const struct document *roster, const char *node, enum audit_level level,
                                  struct buf *ret, struct err *err);
/* A policy file as its author saved it, in the form that C2SP wants. buf_done(ret_text), also after an error. */
MUST_CHECK int audit_trust_read(const char *path, struct buf *ret_text, struct policy_file *ret, struct err *err);
void audit_trust_done(struct audit_trust *t);
/* By the name of the log key, "<network>/<node>/log". ERR_NOT_FOUND. */
MUST_CHECK int audit_trust_find(const struct audit_trust *t, const char *origin, const struct audit_log **ret,
                                struct err *err);
/* By the node's name in it. */
MUST_CHECK int audit_trust_node(const struct audit_trust *t, const char *node, const struct audit_log **ret,
                                struct err *err);

#endif
