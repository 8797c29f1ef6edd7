/* earlier: decides what happens to a secret's earlier versions when a new one has other rules.
 *
 * They would stay open under their own rules, which leaks a password. Withdrawing them loses a data key. So the user
 * must say which, with --earlier. A command calls earlier_check, signs the version, calls earlier_check_opens,
 * publishes it, and calls earlier_withdraw. The same command can be repeated after an interruption. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_EARLIER_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_EARLIER_H

#include "orchestrator/admin/commands/secret/put_plan.h"

/* clang-format off */
#define EARLIER_ROW(type, member) \
    OPTION_TEXT(type, member, "earlier", "keep|withdraw", "Whether the earlier versions stay open under their own " \
                "rules, as a key for data must, or are withdrawn, as for a password. It is required if the secret " \
                "gets another policy, operation or weakest template, except by the move to its fitted policy. It " \
                "is also required if the secret gets an end date, or an earlier one.")
/* clang-format on */

bool earlier_is_withdrawn(const char *option); /* the value of --earlier, or NULL */
/* `current` may be NULL. ERR_USAGE if c->earlier is wrong, or is needed and missing. ERR_POLICY if a writer wants to
 * withdraw. */
MUST_CHECK int earlier_check(const struct remote *r, const struct named *n, const struct document *current,
                             const struct put_choices *c, struct err *err);
/* Calls next_readers_check, unless no option could make the nodes accept this version from a writer. */
MUST_CHECK int earlier_check_readers(const struct remote *r, const struct named *n, const struct document *current,
                                     const struct put_choices *c, const struct envelope *next, struct err *err);
/* ERR_POLICY if no workload could open the signed version now, and it replaces one that opens, gives the secret other
 * rules or withdraws. Also if a reader of `current` could not open it. c->allows_outage overrides both. */
MUST_CHECK int earlier_check_opens(struct remote *r, const struct named *n, struct document *current,
                                   const struct put_choices *c, struct document *next, struct err *err);
/* Withdraws the versions before `next`, which is stored, if the option says so. An error names the command that
 * finishes the work. */
MUST_CHECK int earlier_withdraw(struct remote *r, const char *option, const struct document *next, struct err *err);

/* Makes both checks for a signed envelope that no put_plan has led to, and parses it. Call document_unref on *ret in
 * any case. For a secret without a name, it only refuses the option. */
MUST_CHECK int earlier_check_note(struct remote *r, const char *option, bool allows_outage, struct bytes note,
                                  struct document **ret, struct err *err);

#endif
