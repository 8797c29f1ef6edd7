/* show_log: the part of `evidence show` that lists the events in each register. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_POLICY_EVIDENCE_SHOW_LOG_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_POLICY_EVIDENCE_SHOW_LOG_H

#include "orchestrator/evidence/evidence_file.h"

struct show_log_paths {
    const char *log;    /* NULL: the one in the evidence's directory */
    const char *before; /* NULL, or a log to compare it with */
};

/* Returns a JSON array with an object for each register that has events, or NULL if there is no log. A malformed log
 * is an error only if a path was given. Errors: those of boot_log_open_for. */
MUST_CHECK int show_log_read(const struct evidence_file *x, const struct claims *c, struct show_log_paths paths,
                             struct json_t **ret, struct err *err);
void show_log_text(const struct json_t *registers, struct buf *out); /* accepts NULL */

#endif
