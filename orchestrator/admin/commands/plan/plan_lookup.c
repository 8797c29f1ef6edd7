/* plan_lookup: searches the root and the status of a plan. */
#include "orchestrator/admin/commands/plan/plan_lookup.h"
#include <stdio.h>
#include <string.h>

const struct note_key *plan_root_key(const struct root *root, size_t number)
{
    for (enum role role = 0; role < ROLE_COUNT; role++) {
        if (number < root->role[role].count)
            return &root->role[role].keys[number];
        number -= root->role[role].count;
    }
    if (number < root->auditor_count)
        return &root->auditors[number];
    number -= root->auditor_count;
    return number < root->owner_count ? &root->owners[number].key : NULL;
}

const struct note_key *plan_root_find(const struct root *root, const uint8_t key[ED25519_PUBLIC_LEN])
{
    const struct note_key *own = NULL;
    for (size_t i = 0; (own = plan_root_key(root, i)) != NULL; i++)
        if (memcmp(own->public, key, ED25519_PUBLIC_LEN) == 0)
            break;
    return own;
}

bool plan_is_halted(const struct planning *p, const char *kind, const char *name)
{
    char halt[NAME_MAX_LEN + 8];
    (void)snprintf(halt, sizeof(halt), "%s/%s", kind, name);
    return change_has_halt(p->status, halt);
}

bool plan_drops_policy(const struct planning *p, const struct status_entry *e)
{
    return e->type == DOCUMENT_POLICY && p->policies != NULL && plan_find_policy(p, e->name) == NULL;
}
