/* status_keys: searches the shelf's roots, which include each one that changes the status role (shelf_roots.h). */
#include "orchestrator/admin/publish/status_keys.h"
#include "common/base/mutant.h"
#include "common/documents/shelf_roots.h"

bool status_keys_was_removed(const struct shelf *s, const struct document *root, const uint8_t key[ED25519_PUBLIC_LEN])
{
    if (role_keys_include(&root->root.role[ROLE_STATUS], key) || role_keys_include(&root->root.role[ROLE_ROOT], key))
        return false;

    for (size_t i = 0; i < shelf_roots_count(s) && shelf_roots_at(s, i)->version < root->version; i++)
        if (role_keys_include(&shelf_roots_at(s, i)->root.role[ROLE_STATUS], key))
            return true;
    return false;
}

int status_keys_check_next(const struct shelf *s, const struct document *root, const struct document *next,
                           struct err *err)
{
    const struct role_keys *role = &next->root.role[ROLE_STATUS];
    for (const struct note_key *key = role->keys; key < role->keys + role->count; key++)
        if (status_keys_was_removed(s, root, key->public) && !mutant("REMOVED_STATUS_KEY"))
            return err_set(
                err, ERR_CONFIG,
                "the status key %s was removed earlier, and may not return, because somebody may have kept a "
                "copy. Use the line of a new key. A node's host makes one when its operator deletes "
                "/etc/enfilade/keys/status.pem, and repeats `enfilade node join` with --status-key. If the "
                "change is proposed already, also cancel it",
                key->name);
    return 0;
}
