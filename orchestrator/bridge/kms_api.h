/* kms_api: answers one call of Kubernetes KMS v2. It does no I/O.
 *
 * The key id that Kubernetes stores is NAME/ID, the name of the secret that decrypts. */
#ifndef ENFILADE_BRIDGE_KMS_API_H
#define ENFILADE_BRIDGE_KMS_API_H

#include "orchestrator/bridge/grpc_session.h"
#include "orchestrator/bridge/wrapping_key.h"

#define KMS_CIPHERTEXT_MAX 1024u /* the API server accepts no more */

struct kms_api {
    const char *key;
    struct secret_source source;
    char key_id[SECRET_NAME_MAX + 1]; /* from the last walk for `key`; empty if that failed. Start with an empty one. */
};

/* The `call` of a grpc_service, whose `arg` is a struct kms_api. */
MUST_CHECK int kms_api_call(void *arg, const char *method, struct bytes request, struct grpc_response *ret,
                            struct err *err);
/* Call this when a walk has ended, while the source still has its result. */
void kms_api_on_walk_ended(struct kms_api *api, const char *name);

#endif
