/* verifying: one run of `audit verify`, as audit_verify.c and verify_copies.c share it. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_AUDIT_VERIFYING_H
#define ENFILADE_ORCHESTRATOR_ADMIN_AUDIT_VERIFYING_H

#include "orchestrator/admin/audit/audit_trust.h"
#include "orchestrator/admin/audit/coverage.h"
#include "orchestrator/admin/audit/verify_state.h"
#include <inttypes.h>

struct verifying {
    const struct document *roster; /* NULL: policy files judge */
    struct audit_trust trust;
    struct coverage coverage; /* empty when folders are verified */
    struct verify_state verified;
    FILE *out;         /* for plain text */
    struct json *json; /* NULL: plain */
    int exit_code;
    bool *silent; /* nodes of the configuration that did not answer: said once, and not asked again */
};

/* An altered ledger stays the verdict, whatever else went wrong; else the first thing that did. */
static inline void verifying_worse(struct verifying *v, int exit_code)
{
    if (v->exit_code == EXIT_DONE || exit_code == EXIT_INTEGRITY)
        v->exit_code = exit_code;
}

/* "1000 entries", or where a pruned log begins. */
static inline void verifying_print_count(FILE *out, uint64_t size, uint64_t minimum)
{
    if (minimum == 0)
        (void)fprintf(out, "%" PRIu64 " entries\n", size);
    else
        (void)fprintf(out, "%" PRIu64 " entries, from entry %" PRIu64 " on\n", size, minimum);
}

/* Tells of every copy of this log that a configured node holds. */
void verify_copies(struct verifying *v, const struct client_config *config, const struct roster_node *author);
/* Does a running node's own log hold, read over its control socket? Tells nothing. */
bool verify_running(struct verifying *v, const struct client_node *node, const struct roster_node *author,
                    struct tiles_report *ret);

#endif
