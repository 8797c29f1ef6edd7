/* tree: reads the factors of one stage of a policy. */
#ifndef ENFILADE_FACTORS_TREE_H
#define ENFILADE_FACTORS_TREE_H

#include "common/factors/factor.h"

#define FACTOR_TYPES_MAX 16

struct raw_factor { /* libcyaml treats every key as optional; factors_read requires exactly one */
    struct raw_factor *all, *any;
    unsigned all_count, any_count;
    struct raw_at_least *at_least;
    void *leaf[FACTOR_TYPES_MAX];
};

extern cyaml_schema_field_t factors_fields[]; /* the schema of a raw_factor */
void factors_fields_init(void);               /* call it before using the schema; thread-safe and idempotent */

/* r must be positioned at the tree. Its arena owns what *ret points to. Returns the reader's errors. */
MUST_CHECK int factors_read(struct reader *r, const struct raw_factor *raw, struct factor *ret);

#endif
