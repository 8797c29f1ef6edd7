/* closed_secrets: prints what key_impact finds as warnings. */
#include "orchestrator/admin/commands/emergency/closed_secrets.h"
#include "common/base/cleanup.h"
#include "orchestrator/admin/change/key_impact.h"
#include "orchestrator/cli/warnings.h"
#include <string.h>

static void warn_of_secret(void *, const char *name, const char *effect)
{
    warnings_add("%s is now %s", name, effect);
}

static void warn_of_policy(void *, const char *cause)
{
    warnings_add("%s", cause);
}

void closed_secrets_warn(const struct loader *l, const struct renew_changes *changes, const struct document *status)
{
    struct note_key keys[RENEW_CHANGES_MAX] = {0};
    size_t count = 0;
    for (size_t i = 0; i < changes->revoke_hash_count; i++)
        if (changes->revoke_hashes[i].kind == REVOKED_APPROVER)
            memcpy(keys[count++].public, changes->revoke_hashes[i].hash, ED25519_PUBLIC_LEN);

    CLEANUP(prefix_policies_done) struct prefix_policies in_force;
    prefix_policies_open(&in_force, l->shelf);

    const struct key_impact_question q = {l,     shelf_root(l->shelf), status,         &in_force, keys,
                                          count, warn_of_secret,       warn_of_policy, NULL};
    struct err why = {0};
    if (key_impact_check(&q, &why) != 0)
        warnings_add("the secrets that are now closed could not be listed: %s", why.text);
}
