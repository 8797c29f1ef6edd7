/* build_revoke: the options of `document status` that revoke builds, their signers and values of PCR 11. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_PUBLISH_BUILD_REVOKE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_PUBLISH_BUILD_REVOKE_H

#include "common/base/options.h"
#include "common/documents/shelf.h"

#define BUILD_REVOKE_HELP                                                                                              \
    "  --revoke-build NAME@VERSION, --revoke-build-signer NAME|KEY   repeatable; see `enfilade build list`\n"          \
    "  --revoke-issuer-signer NAME|KEY   the same for a signer of issuer keys\n"                                       \
    "  --revoke-pcr11 FILE|HEX  revoke every value in a file from `systemd-measure sign`, or one value; repeatable\n"

struct build_revoke {
    struct cli_list builds, signers, pcrs;
    /* Returns false if there is no room for the revocation. */
    bool (*add)(void *arg, enum revoked_kind kind, const uint8_t hash[HASH_LEN]);
    void *arg;
};

/* Names must occur in a policy on the shelf, so that a typing error does not go unnoticed. Errors: ERR_USAGE,
 * ERR_NOT_FOUND, ERR_VERSION (the network's level is too low), ERR_CONFIG, ERR_IO. */
MUST_CHECK int build_revoke_add(const struct build_revoke *b, const struct shelf *shelf, struct err *err);

#endif
