/* edit_session: proposes the change that leads to an edited network, or signs somebody's proposal of the same change.
 */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_PLAN_EDIT_EDIT_SESSION_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_PLAN_EDIT_EDIT_SESSION_H

#include "orchestrator/admin/commands/plan/change/change_signing.h"
#include "orchestrator/admin/commands/plan/edit/network_edit.h"
#include "orchestrator/admin/commands/plan/plan.h"
#include "orchestrator/admin/commands/plan/plan_leaving_keys.h"

/* clang-format off */
/* NOLINTBEGIN(bugprone-macro-parentheses): `e` is a member's name */
#define EDIT_SESSION_ROWS(type, e) \
    OPTION_TEXT(type, e.path, "file", "FILE", "Pass the change on as FILE instead of through the nodes. If FILE " \
                "exists, compare and sign the change in it."), \
    OPTION_FLAG(type, e.is_forced, "force", "Continue even if secrets would close, the root role would have no spare " \
                "key, or the proposal keeps other versions of a leaver than the nodes have."), \
    PLAN_LEAVING_KEYS_ROW(type, e.in_policies), \
    OPTION_FLAG(type, e.is_dry_run, "dry-run", "Only compare and show the change."), \
    OPTION_FLAG(type, e.session.is_full, "full", "Show the description of `change show --full`."), \
    CHANGE_SIGNING_ROWS(type, e.signing), CHANGE_SESSION_ROWS(type, e.session)
/* NOLINTEND(bugprone-macro-parentheses) */
/* clang-format on */

#define EDIT_SESSION_HELP                                                                                              \
    "Each signer types the same command. The first one proposes the change. The others' machines plan it again, and "  \
    "sign the proposal only if it has the same effect. If stdin is a terminal, the command asks for confirmation."
#define EDIT_SESSION_EXIT_CODES                                                                                        \
    "0 signed or nothing to do, 1 internal, 2 usage or a change that needs --force, 3 not confirmed or the nodes do "  \
    "not know your key, 4 too few nodes answer, the change was not applied in time or somebody else has just "         \
    "proposed it, 5 the proposal differs."

struct edit_session { /* zeroed at first */
    struct change_session session;
    struct change_signing signing;
    const char *path, *in_policies;
    bool is_forced, is_dry_run;

    /* The command sets these, and edit_session_finish releases them. */
    json_t *file;      /* see network_edit.h */
    json_t *names;     /* see proposal_concerns */
    json_t *operators; /* {NODE: OPERATOR} as the resulting roster must have them, or NULL */
    struct plan_access access;
    bool is_only_checked; /* the network must be like `file` already */
    bool needs_owners;    /* no secret's name may be taken from its owner */
    bool adds_prefix;     /* the same, for the names below a new prefix */

    struct buf text, requests, not_applied;
};

#define EDIT_SESSION_APPROVER "approver/"

/* Creates `names` and the members of `access`. */
void edit_session_init(struct edit_session *e);
const char *edit_session_prefix_fault(const char *word); /* a sentence about a word that is no prefix */
const char *edit_session_name_fault(const char *word);   /* the same for a name, which may be NULL */
/* Adds an option's prefixes, and its items policy/NAME if it takes those, to access.targets or access.fitted.
 * ERR_USAGE. */
MUST_CHECK int edit_session_parse_prefixes(const char *option, const struct cli_list *given, bool takes_policies,
                                           json_t *set, struct err *err);
/* Checks that `file` has the prefixes of both. ERR_NOT_FOUND. */
MUST_CHECK int edit_session_check_targets(const struct edit_session *e, struct err *err);

/* Connects. Afterwards the shelf has a root, a roster, an inventory and a status. */
MUST_CHECK int edit_session_open(struct edit_session *e, struct err *err);
/* ERR_INTEGRITY: a proposal for these names differs. ERR_USAGE: the change needs --force. Also the errors of plan_make
 * and change_signing.h. */
MUST_CHECK int edit_session_run(struct edit_session *e, struct err *err);
int edit_session_finish(struct edit_session *e, int rc); /* like change_session_finish */

#endif
