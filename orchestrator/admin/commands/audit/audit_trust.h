/* audit_trust: finds the key, the mirrors and the quorum of each log, in tlog-policy files or in the rosters. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_AUDIT_AUDIT_TRUST_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_AUDIT_AUDIT_TRUST_H

#include "common/ledger/fork.h"
#include "common/ledger/policy_file.h"
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/commands/audit/audit.h"
#include "orchestrator/admin/ledger/history.h"
#include "orchestrator/admin/loader/loader.h"

struct audit_log {
    struct note_key log;
    struct quorum quorum;
    bool demanded; /* it comes from a policy file, so a receipt that lacks the quorum is refused */
};

struct audit_trust {
    struct audit_log *logs;
    size_t count;
};

/* Takes the logs from the policy files if there are any. Otherwise it uses only the newest roster, so that the key of a
 * removed node does not count. *ret begins zeroed, and must be released after a failure too. */
MUST_CHECK int audit_trust_in_force(const struct audit_given *g, struct loader *shelf, struct audit_trust *ret,
                                    struct err *err);

/* Takes the logs of all rosters, each from the newest roster that has it (history_roster_of). */
struct audit_trust audit_trust_history(const struct history *h);

/* Takes the logs from the policy files if there are any, and leaves *ret_history empty. Otherwise it loads the history,
 * and calls audit_trust_history. Both results begin zeroed, and must be released after a failure too. */
MUST_CHECK int audit_trust_gather(const struct audit_given *g, struct loader *shelf, struct history *ret_history,
                                  struct audit_trust *ret, struct err *err);

/* Writes the tlog-policy of a node's log according to this roster, which need not be the current one.
 *
 * ERR_NOT_FOUND: the roster has no such HSM node. ERR_QUORUM: the log has no mirrors; the text is still written, with
 * `quorum none`. */
MUST_CHECK int audit_trust_write_policy(const struct document *roster, const char *node, enum audit_level level,
                                        struct buf *ret, struct err *err);

/* Reads and parses a policy file. It first converts the text from the form in which an editor saved it to the form that
 * C2SP requires. Call buf_done(ret_text) also after an error. */
MUST_CHECK int audit_trust_read(const char *path, struct buf *ret_text, struct policy_file *ret, struct err *err);
void audit_trust_done(struct audit_trust *t);

/* Finds a log by the name of its key, "<network>/<node>/log". ERR_NOT_FOUND. */
MUST_CHECK int audit_trust_find(const struct audit_trust *t, const char *origin, const struct audit_log **ret,
                                struct err *err);

/* Finds a log by the name of its node. ERR_NOT_FOUND. */
MUST_CHECK int audit_trust_node(const struct audit_trust *t, const char *node, const struct audit_log **ret,
                                struct err *err);

/* Verifies a proof of a fork with the key of the log that it names. The caller frees ret->owner. */
MUST_CHECK int audit_trust_fork(const struct audit_trust *t, struct bytes fork, struct fork_seen *ret, struct err *err);

#endif
