/* closed_secrets: prints what the guard and key_impact find as warnings. */
#include "orchestrator/admin/commands/emergency/closed_secrets.h"
#include "common/base/cleanup.h"
#include "orchestrator/admin/base/printed.h"
#include "orchestrator/admin/change/key_impact.h"
#include "orchestrator/admin/guard/guard.h"
#include "orchestrator/cli/warnings.h"
#include <inttypes.h>
#include <string.h>

static void warn_of_secret(void *, const char *name, const char *effect)
{
    warnings_add("%s is now %s", name, effect);
}

static void warn_of_policy(void *, const char *cause)
{
    warnings_add("%s", cause);
}

static void warn_of_version(void *count, const struct guard_version *v)
{
    if (++*(size_t *)count <= GUARD_NAMED_MAX)
        warnings_add("version %" PRIu64 " of %s is now closed, because %s", v->envelope->version,
                     printed_secret(v->envelope), v->why.text);
}

/* Both states have the same documents, so the guard only looks for the readers that `status` revokes. */
static void warn_of_workloads(const struct loader *l, const struct document *before, const struct document *status)
{
    const struct guard_state state = {.roster = shelf_roster(l->shelf), .status = before};
    size_t count = 0;
    const struct guard_question q = {.documents = l,
                                     .before = state,
                                     .after = &state,
                                     .phase_count = 1,
                                     .is_quiet = true,
                                     .revoking = status,
                                     .on_version = warn_of_version,
                                     .arg = &count};
    CLEANUP(guard_report_done) struct guard_report report;
    struct err why = {};
    if (guard_check(&q, &report, &why) != 0 || report.unlisted.code != 0)
        warnings_add("the secrets that are now closed could not be listed: %s",
                     why.code != 0 ? why.text : report.unlisted.text);
    if (count > GUARD_NAMED_MAX)
        warnings_add("%zu more versions are now closed; `enfilade network status` lists their secrets",
                     count - GUARD_NAMED_MAX);
}

void closed_secrets_warn(const struct loader *l, const struct renew_changes *changes, const struct document *before,
                         const struct document *status)
{
    if (changes->revoke_device_count > 0)
        warn_of_workloads(l, before, status);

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
