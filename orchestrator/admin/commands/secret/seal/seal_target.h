/* seal_target: decides which secret `enfilade seal` creates or replaces.
 *
 * The id comes from --id, from the envelope that --replaces names, or from the entry of client.yaml that has the
 * operation's name. Otherwise it is random, which is only right for a new secret. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_SEAL_SEAL_TARGET_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_SEAL_SEAL_TARGET_H

#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/loader/loader.h"

struct seal_request { /* the options as given; NULL when absent */
    const char *operation, *id, *generation, *replaces, *out;
    bool is_new;
    uint8_t owner[ED25519_PUBLIC_LEN];
};

struct seal_target {
    uint8_t id[ENVELOPE_ID_LEN];
    uint64_t generation;
    char secret_name[SECRET_NAME_MAX + 1]; /* of the envelope that it replaces, or "" */
    char effect[ERR_TEXT_MAX];             /* for the user: what this envelope replaces */
};

/* Errors: ERR_USAGE if the request does not identify the secret or would collide with an existing one, and those of
 * reading files. */
MUST_CHECK int seal_target_find(const struct seal_request *r, const struct loader *documents, struct seal_target *ret,
                                struct err *err);

#endif
