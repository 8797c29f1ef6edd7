/* change_signing: a holder's part in a change, from the checks before signing to the wait for the result. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_PLAN_CHANGE_CHANGE_SIGNING_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_PLAN_CHANGE_CHANGE_SIGNING_H

#include "orchestrator/admin/commands/plan/change/change_session.h"
#include "orchestrator/admin/join/join_device.h"

struct change_signing { /* options */
    bool yes, skips_tpm_proof, allows_absent;
    const char *wait;
    struct join_device_options devices;
};

/* clang-format off */
/* NOLINTBEGIN(bugprone-macro-parentheses): `o` is a member's name */
#define CHANGE_WAIT_ROW(type, o) \
    OPTION_TEXT(type, o.wait, "wait", "SPAN", "After the last signature, wait this long for the change to be applied " \
                "(default: 2m). With 0, do not wait.")
#define CHANGE_SIGNING_ROWS(type, o) \
    OPTION_FLAG(type, o.yes, "yes", "Sign without asking for confirmation."), \
    CHANGE_WAIT_ROW(type, o), \
    OPTION_FLAG(type, o.skips_tpm_proof, "skip-tpm-proof", "As the inventory holder, sign without challenging the " \
                "TPMs of new workloads."), \
    OPTION_FLAG(type, o.allows_absent, "allow-absent", "Where workloads need certificates, sign even if a new " \
                "one's TPM does not answer, and issue none for it. This is the default there if others answer and " \
                "there is no --ek-roots."), \
    JOIN_DEVICE_ROWS(type, o.devices)
/* NOLINTEND(bugprone-macro-parentheses) */
/* clang-format on */

/* Checks the options before anything is signed. ERR_USAGE. */
MUST_CHECK int change_signing_check_options(const struct change_signing *o, struct err *err);
/* Returns ERR_USAGE if this key has signed a pending change that conflicts with the chosen one. */
MUST_CHECK int change_signing_check_conflicts(const struct change_session *s, const struct note_key *key,
                                              struct err *err);
/* ERR_INTEGRITY if the shown change sets aside something that a leaver has signed. */
MUST_CHECK int change_signing_check_kept(const struct change_session *s, struct err *err);

/* Signs the chosen change, and does not post the signature. Call change_session_show first. On a terminal it asks for
 * confirmation. Without a terminal it needs --yes or is_named, which means that the user has named this very change.
 * For the inventory role it also challenges and certifies new workloads.
 *
 * *ret_record is borrowed from the session. ERR_REFUSED: the user said no. */
MUST_CHECK int change_signing_sign(struct change_session *s, const struct change_signing *o, bool is_named,
                                   struct bytes *ret_record, struct err *err);
/* Call this after posting signatures. It says who is missing or, if nobody is, waits until the change is applied.
 * ERR_UNAVAILABLE: it was not applied in time. ERR_STALE: another change was applied instead. */
MUST_CHECK int change_signing_await(struct change_session *s, const struct change_signing *o, struct err *err);
void change_signing_say_missing(const struct change_session *s);
/* Says how the chosen change gets from this file to the nodes. */
void change_signing_say_last_step(const struct change_session *s, const char *file);

#endif
