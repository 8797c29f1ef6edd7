/* verifying: the state of one run of `audit verify`, which its files share. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_AUDIT_VERIFYING_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_AUDIT_VERIFYING_H

#include "orchestrator/admin/commands/audit/audit_trust.h"
#include "orchestrator/admin/commands/audit/verify_state.h"
#include "orchestrator/admin/ledger/coverage.h"
#include <inttypes.h>

struct verify_continuity {
    struct verify_last_run last;
    bool follows_last_root;
    uint64_t *sizes; /* for each log of the coverage that has a key: how much earlier runs have verified */
};

struct verifying {
    const struct document *roster; /* NULL if policy files are used instead */
    struct audit_trust trust;
    struct coverage coverage; /* empty when exported directories are verified */
    struct verify_state verified;
    struct verify_continuity continuity;
    FILE *out;         /* for plain text */
    struct json *json; /* NULL for plain text */
    int exit_code;
    size_t intact_count, incomplete_count; /* of the copies, if the result is plain text */
    bool is_pruned;                        /* one of them lacks its oldest entries */
    bool *silent; /* For each configured node, whether it failed to answer. It is reported once and not asked again. */
};

/* Keeps the first failure's exit code, except that an altered log overrides any other. */
static inline void verifying_worse(struct verifying *v, int exit_code)
{
    if (v->exit_code == EXIT_DONE || exit_code == EXIT_INTEGRITY)
        v->exit_code = exit_code;
}

/* Prints the number of entries, and where a pruned log begins. */
static inline void verifying_print_count(FILE *out, uint64_t size, uint64_t minimum)
{
    if (minimum == 0)
        (void)fprintf(out, "%" PRIu64 " entries\n", size);
    else
        (void)fprintf(out, "%" PRIu64 " entries, from entry %" PRIu64 " on\n", size, minimum);
}

/* Reports what is missing (EXIT_UNAVAILABLE) or rolled back (EXIT_INTEGRITY). `node` is "" for the whole network. */
void verifying_tell(struct verifying *v, const char *node, int exit_code, const char *text);

/* Call these before and after the nodes' logs are read. The caller frees v->continuity.sizes. */
void verify_continuity_begin(struct verifying *v, struct history *h);
void verify_continuity_finish(struct verifying *v);

/* Verifies and reports every copy of this log that a configured node holds. */
void verify_copies(struct verifying *v, const struct client_config *config, const struct roster_node *author);
/* Reads a running node's own log over its control socket, and returns true if it verifies. It prints no result. */
bool verify_running(struct verifying *v, const struct client_node *node, const struct roster_node *author,
                    struct tiles_report *ret);

#endif
