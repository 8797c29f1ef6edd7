/* tree: reads the factors of one stage of a policy. */
#ifndef ENFILADE_FACTORS_TREE_H
#define ENFILADE_FACTORS_TREE_H

#include "common/factors/factor.h"

#define FACTOR_TYPES_MAX 16

struct raw_factor { /* to libcyaml every key is optional; factors_read wants exactly one */
    struct raw_factor *all, *any;
    unsigned all_count, any_count;
    struct raw_at_least *at_least;
    void *leaf[FACTOR_TYPES_MAX];
};
extern cyaml_schema_field_t factors_fields[]; /* of a raw_factor */
void factors_fields_init(void);               /* before they are used; any thread, any number of times */

/* r stands at the tree's place, and its memory owns what *ret points to. Errors: the reader's. */
MUST_CHECK int factors_read(struct reader *r, const struct raw_factor *raw, struct factor *ret);

#endif
