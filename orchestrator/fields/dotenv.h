/* dotenv: the syntax of a dotenv file, as fields.h describes it. */
#ifndef ENFILADE_ORCHESTRATOR_FIELDS_DOTENV_H
#define ENFILADE_ORCHESTRATOR_FIELDS_DOTENV_H

#include "common/base/bytes.h"

struct dotenv_entry {
    struct bytes key, value; /* the value has its quotes and escapes */
    bool is_ambiguous;
};

/* Removes white space and comments. Returns false if nothing is left. */
bool dotenv_skip(struct bytes *text);
/* Removes one entry. Returns NULL, or what is wrong with its line. */
const char *dotenv_take(struct bytes *text, struct dotenv_entry *ret);
void dotenv_write(struct bytes value, void (*sink)(void *arg, struct bytes piece), void *arg);

#endif
