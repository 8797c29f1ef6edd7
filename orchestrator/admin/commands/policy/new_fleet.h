/* new_fleet: `policy new --fleet`, which writes the next drafts of a prefix's policies. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_POLICY_NEW_FLEET_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_POLICY_NEW_FLEET_H

#include "orchestrator/cli/cli.h"

struct new_fleet_order {
    const char *config; /* or NULL */
    const char *prefix, *directory;
    const struct cli_list *certificates; /* their files, or the word "none" */
    struct bytes evidence;   /* factors, as the items of a YAML list; if it is empty, the present ones stay */
    struct json_t *networks; /* NULL keeps the present ones, and an empty list allows all */
};

/* Errors: ERR_USAGE, ERR_CONFIG, and those of loader_open and file_write. */
MUST_CHECK int new_fleet_write(const struct new_fleet_order *order, struct err *err);

#endif
