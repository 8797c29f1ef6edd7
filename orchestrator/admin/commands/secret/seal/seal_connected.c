/* seal_connected: compares the target with the newest generation that the nodes hold, and reserves its number. */
#include "orchestrator/admin/commands/secret/seal/seal_connected.h"
#include "common/base/cleanup.h"
#include "orchestrator/admin/remote/remote_publish.h"
#include "orchestrator/admin/remote/remote_secret.h"
#include "orchestrator/client/remote/remote_voters.h"
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

int seal_connected_reserve(struct remote *r, const uint8_t owner[ED25519_PUBLIC_LEN], struct seal_target *target,
                           struct err *err)
{
    remote_voters_include_revoked(r, false);

    CLEANUP(remote_secret_done) struct remote_secret secret = {.count = 0};
    TRY(remote_secret_get_latest(r, owner, target->id, &secret, NULL, err));
    const uint64_t held = secret.current != NULL ? secret.current->version : 0, least = secret.highest + 1;
    if (secret.latest != NULL) /* with --id, a named secret keeps its name too */
        memcpy(target->secret_name, secret.latest->envelope.secret_name, sizeof(target->secret_name));

    if (target->generation < least)
        return err_set(err, ERR_USAGE,
                       "the network has a secret with this id, up to generation %" PRIu64
                       ". To add another secret, give --new. To replace this one, give --generation %" PRIu64,
                       least - 1, least);

    const struct remote_reservation wanted = {.owner = owner, .id = target->id, .least = target->generation};
    TRY(remote_reserve(r, &wanted, &target->generation, err));
    if (held > 0)
        (void)snprintf(target->effect, sizeof(target->effect), "it replaces generation %" PRIu64, held);
    return 0;
}
