/* bindings: the variables that `run` sets for its command, and how their values follow from the secrets. */
#ifndef ENFILADE_ORCHESTRATOR_CLI_RUN_BINDINGS_H
#define ENFILADE_ORCHESTRATOR_CLI_RUN_BINDINGS_H

#include "orchestrator/cli/run/secret_template.h"
#include "orchestrator/cli/run/sources.h"

#define BINDINGS_COUNT_MAX (3 * CLI_LIST_MAX)
#define BINDINGS_VARIABLE_MAX 128

enum binding_kind { BINDING_ENV, BINDING_FILE, BINDING_TEMPLATE }; /* the options --env, --file and --template */

struct binding {
    enum binding_kind kind;
    char variable[BINDINGS_VARIABLE_MAX + 1];
    struct secret_template_piece reference; /* unless it is a template */
    struct buf template;
    struct secret *value; /* the file's content, or for --env "VARIABLE=value" and a NUL; may be NULL */
    uint8_t hash[HASH_LEN], delivered_hash[HASH_LEN]; /* of the value, and of the one that the command has */
};

struct bindings { /* zeroed, it is empty */
    struct binding at[BINDINGS_COUNT_MAX];
    size_t count;
};

/* Adds one option's value, such as "PASSWORD=shop/db#password", and adds the secrets that it names to the sources. It
 * reads a template's file. Errors: ERR_USAGE. */
MUST_CHECK int bindings_add(struct bindings *all, enum binding_kind kind, const char *text, struct sources *sources,
                            struct err *err);
/* Computes every value from the sources, which are open. After an error, all values are as before. Errors: ERR_CONFIG
 * if a secret lacks a field or does not fit its use, ERR_NOMEM. */
MUST_CHECK int bindings_compute(struct bindings *all, const struct sources *sources, struct err *err);
bool bindings_is_changed(const struct binding *b);
void bindings_wipe(struct bindings *all); /* frees the values */
void bindings_done(struct bindings *all);

#endif
