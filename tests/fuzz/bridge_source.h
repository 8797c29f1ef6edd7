/* bridge_source: a secret_source for the fuzzers of enfilade-bridge, with one fixed key and a secret for each outcome.
 */
#ifndef ENFILADE_TESTS_FUZZ_BRIDGE_SOURCE_H
#define ENFILADE_TESTS_FUZZ_BRIDGE_SOURCE_H

#include "orchestrator/bridge/secret_source.h"
#include <stdlib.h>
#include <string.h>

#define FUZZ_KEY_ID "2026122700000000001"
#define FUZZ_KEY_HEX "5ec2e75ec2e75ec2e75ec2e75ec2e75ec2e75ec2e75ec2e75ec2e75ec2e75ec2"
#define FUZZ_KEY "enfilade-bridge-key/v1\nk/" FUZZ_KEY_ID "\n" FUZZ_KEY_HEX "\n"

struct fuzz_source {
    struct bytes input; /* the value of the secret "input" */
    bool is_pending;
};

static inline void require(bool condition)
{
    if (!condition)
        abort();
}

/* An answer may show the key only if the input brought it. Escaping can change an input, so a part of it counts. */
static inline void require_no_key(struct bytes answer, struct bytes input)
{
    require(answer.len == 0 || memmem(answer.p, answer.len, FUZZ_KEY_HEX, strlen(FUZZ_KEY_HEX)) == NULL ||
            memmem(input.p, input.len, FUZZ_KEY_HEX, 6) != NULL);
}

static inline int fuzz_get(void *arg, const char *name, struct secret_value *ret_value, struct err *err)
{
    const struct fuzz_source *source = arg;
    if (source->is_pending)
        return SECRET_PENDING;
    *ret_value = (struct secret_value){.version = 3, .origin = 2, .issued_s = 1798563863};
    if (strcmp(name, "input") == 0)
        ret_value->data = source->input;
    else if (strcmp(name, "k") == 0 || strcmp(name, "k/" FUZZ_KEY_ID) == 0)
        ret_value->data = bytes_str(FUZZ_KEY);
    else
        return err_set(err, ERR_EVIDENCE, "refused\n\xff 100%% ");
    return 0;
}

static inline struct secret_value fuzz_peek(void *arg, const char *name)
{
    const struct fuzz_source *source = arg;
    return (struct secret_value){.data = strcmp(name, "input") == 0 ? source->input : BYTES_NONE};
}

static inline bool fuzz_is_retrying(void *arg, const char *name)
{
    (void)arg;
    (void)name;
    return false;
}

#endif
