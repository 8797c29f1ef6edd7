/* entries: finds the names and values of the secrets in a dotenv, JSON or YAML text. It does no I/O.
 *
 * A name is the prefix and the key in lower case, without any leading '.', '_' or '-'. Nested keys and the indexes of
 * lists are joined with slashes. Of the output of `vault kv get` and `kubectl get secret`, only the data is taken. No
 * message quotes a value, or a key that may be part of one. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_IMPORT_ENTRIES_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_IMPORT_ENTRIES_H

#include "common/documents/secret_name.h"
#include "orchestrator/fields/fields.h"

#define ENTRIES_MAX 100000u

struct entry {
    char name[SECRET_NAME_MAX + 1];
    char key[FIELD_KEY_MAX + 1]; /* as the file has it; the innermost one, or an index, if it is nested */
    size_t line;
    bool is_empty, is_nested;

    /* Private. */
    enum field_kind kind;
    struct bytes raw;
    bool is_base64;
};

struct entries {
    struct entry *at; /* sorted by name */
    size_t count;
    const char *format; /* "dotenv", "json" or "yaml" */
    const char *source; /* "file", "vault" or "kubernetes" */
    bool is_export;     /* the output of `run --export` */

    struct secret *json; /* private */
};

struct entries_rules {
    const char *prefix; /* empty, or with its final slash */
    size_t value_max;   /* bytes */
};

/* Checks every name and value. The text is borrowed until entries_done, which must be called after an error too.
 * Errors: ERR_CONFIG, ERR_TOO_LONG, ERR_NOMEM. */
MUST_CHECK int entries_read(struct bytes text, struct entries_rules rules, struct entries *ret, struct err *err);
/* For an entry that is not empty. The value is the first *ret_len bytes of *ret_value. Errors: ERR_NOMEM. */
MUST_CHECK int entries_value(const struct entry *e, struct secret **ret_value, size_t *ret_len, struct err *err);
void entries_done(struct entries *all);

#endif
