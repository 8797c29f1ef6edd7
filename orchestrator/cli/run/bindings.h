/* bindings: the variables that `run` sets for its command, and how their values follow from the secrets. */
#ifndef ENFILADE_ORCHESTRATOR_CLI_RUN_BINDINGS_H
#define ENFILADE_ORCHESTRATOR_CLI_RUN_BINDINGS_H

#include "orchestrator/cli/run/job.h"
#include "orchestrator/cli/run/secret_template.h"
#include "orchestrator/cli/run/sources.h"
#include "orchestrator/cli/run/variable_name.h"

#define BINDINGS_COUNT_MAX 1024 /* also limits all variables, including those from fields */

enum binding_kind {
    BINDING_ENV,
    BINDING_FIELDS, /* a variable for each field of a secret */
    BINDING_FILE,
    BINDING_TEMPLATE,
};

struct binding {
    enum binding_kind kind;
    const char *option;                     /* the option that created it, for messages */
    const char *path;                       /* of the file that has its references, or NULL */
    variable_name variable;                 /* for BINDING_FIELDS, the prefix */
    struct secret_template_piece reference; /* unless it is a template */
    struct buf template;
    struct secret *value; /* the file's content, or "VARIABLE=value" and a NUL for each variable; may be NULL */
    uint8_t hash[HASH_LEN], delivered_hash[HASH_LEN]; /* of the value, and of the one that the command has */
};

struct bindings { /* zeroed, it is empty */
    struct binding at[BINDINGS_COUNT_MAX];
    size_t count;
};

bool bindings_is_file(const struct binding *b);
size_t bindings_count_files(const struct bindings *all);
/* Computes every value from the sources, which are open. After an error, all values are as before. Errors: ERR_CONFIG
 * if a secret lacks a field or does not fit its use, ERR_NOMEM, and ERR_CANCELLED if the job has ended
 * meanwhile. */
MUST_CHECK int bindings_compute(struct bindings *all, const struct sources *sources, struct job *job, struct err *err);
/* The same for bindings that are all files, and have no values yet. A file that cannot be computed counts as unchanged,
 * and the first such error is returned. A source that is not open is no error. */
MUST_CHECK int bindings_compute_each_file(struct bindings *all, const struct sources *sources, struct job *job,
                                          struct err *err);
bool bindings_is_changed(const struct binding *b);
void bindings_wipe(struct bindings *all); /* frees the values */
void bindings_done(struct bindings *all);

#endif
