/* emergency: what `enfilade revoke` and `enfilade halt` share: signing a status, sending it, and the report. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_EMERGENCY_EMERGENCY_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_EMERGENCY_EMERGENCY_H

#include "orchestrator/admin/publish/renew.h"
#include "orchestrator/cli/cli.h"

struct emergency_options {
    const char *config, *key;
    bool json;
};
/* NOLINTBEGIN(bugprone-macro-parentheses): `member` is a member's name */
#define EMERGENCY_ROWS(type, member)                                                                                   \
    OPTION_TEXT(type, member.key, "key", "KEY", "The status key. Default: the configuration's."),                      \
        OPTION_CONFIG(type, member.config), OPTION_JSON(type, member.json)
/* NOLINTEND(bugprone-macro-parentheses) */
#define EMERGENCY_EXIT_CODES                                                                                           \
    "0 every node has it, 2 usage, an unknown name, no status key or a prefix that is halted only in part, 4 some "    \
    "nodes lack it, so run the command again."

struct emergency_target {
    const char *kind;   /* such as "workload" */
    const char *name;   /* NULL for the whole network */
    const char *option; /* of `document status`, which has the same effect */
    char undo[1100];    /* a sentence that says how the effect is undone, or that it cannot be */
};

struct emergency_targets {
    struct emergency_target at[RENEW_CHANGES_MAX];
    size_t count;
};
/* ERR_USAGE if there is no room. */
MUST_CHECK int emergency_add_target(struct emergency_targets *targets, const struct emergency_target *t,
                                    struct err *err);

struct emergency {
    const char *verb;    /* "revoked" or "halted": the first word of the report, and its key in JSON */
    const char *by_file; /* the options of `document status` to suggest if there is no connection */
    /* Finds what an operand means, and adds that to `changes` and `targets`. */
    int (*resolve)(const void *arg, const struct shelf *s, const char *operand, struct renew_changes *changes,
                   struct emergency_targets *targets, struct err *err);
    const void *arg;
    bool needs_all_policies; /* otherwise only those are loaded that may give the operand a second meaning */
};

/* Publishes one status for all operands, of which there are at most RENEW_CHANGES_MAX. Returns like command.run. */
MUST_CHECK int emergency_run(const struct emergency *e, const struct emergency_options *o, struct operands operands,
                             struct err *err);

#endif
