/* change_hardware: compares the marks and the accepted forms of a change's first and last root. */
#include "orchestrator/admin/change/change_hardware.h"
#include "common/base/mutant.h"
#include "common/crypto/note_keys.h"
#include "orchestrator/admin/change/change_team.h"
#include <string.h>

bool change_hardware_raises(const struct change *c)
{
    return change_last_root(c)->root.forms != c->base_root->root.forms;
}

int change_hardware_check_roots(const struct change *c, uint64_t raised_level, struct err *err)
{
    for (size_t i = 0; i < c->document_count; i++) {
        const struct change_document *d = &c->documents[i];
        if (d->next->type == DOCUMENT_ROOT && d->next->root.forms < d->before->root.forms)
            return err_set(err, ERR_FORMAT, "its root would stop accepting the signatures of hardware keys");
    }

    if (raised_level != (change_hardware_raises(c) ? STATUS_LEVEL_SSHSIG : 0))
        return err_set(err, ERR_FORMAT, CHANGE_RAISE_KEY " does not fit its root");
    return 0;
}

/* ---- keys */

const struct note_key *change_hardware_find_key(const struct root *root, const uint8_t key[ED25519_PUBLIC_LEN])
{
    const struct note_key *found = note_keys_find(root->auditors, root->auditor_count, key);
    for (enum role role = 0; found == NULL && role < ROLE_COUNT; role++)
        found = note_keys_find(root->role[role].keys, root->role[role].count, key);
    return found != NULL ? found : change_team_find_key(root, key);
}

static bool removes_person(const struct root *before, const struct root *next)
{
    for (enum role role = 0; role < ROLE_STATUS; role++)
        if (change_keys_lack_any(before->role[role].keys, before->role[role].count, next->role[role].keys,
                                 next->role[role].count))
            return true;
    return change_keys_lack_any(before->auditors, before->auditor_count, next->auditors, next->auditor_count) ||
           change_team_removes(before, next, NULL);
}

const struct note_key *change_hardware_successor(const struct root *before, const struct root *next,
                                                 const struct hardware_key *mark)
{
    const bool is_new = !before->is_founding && change_hardware_find_key(before, mark->public) == NULL;
    if (!is_new || !removes_person(before, next) || mutant("HARDWARE_SUCCESSOR"))
        return NULL;
    return change_hardware_find_key(next, mark->public);
}

static const struct note_key *find_successor_of(const struct change *c, const char *name)
{
    const struct root *next = &change_last_root(c)->root;
    for (size_t i = 0; i < next->hardware_key_count; i++) {
        const struct note_key *successor =
            change_hardware_successor(&c->base_root->root, next, &next->hardware_keys[i]);
        if (successor != NULL && str_equal(successor->name, name))
            return successor;
    }
    return NULL;
}

bool change_hardware_has_moved(const struct change *c, const struct note_key *key)
{
    const struct note_key *successor = find_successor_of(c, key->name);
    return successor != NULL && note_keys_find(successor, 1, key->public) == NULL;
}

const char *change_hardware_which_key(const struct change *c, const struct note_key *key)
{
    if (find_successor_of(c, key->name) == NULL)
        return "";
    return change_hardware_has_moved(c, key) ? " with the old key" : " with the new key";
}

const char *change_hardware_words(enum hardware_kind kind)
{
    return kind == HARDWARE_FIDO2 ? "a FIDO2 key" : "a smart card";
}

/* ---- the status role */

bool change_hardware_is_status_key(const struct root *root, const uint8_t key[ED25519_PUBLIC_LEN])
{
    return role_keys_include(&root->role[ROLE_STATUS], key) && root_hardware_kind(root, key) != HARDWARE_NONE;
}

int change_hardware_check_signers(const struct root *root, const char *advice, struct err *err)
{
    const struct role_keys *role = &root->role[ROLE_STATUS];
    size_t able_count = role->count;
    for (const struct note_key *key = role->keys; key < role->keys + role->count; key++) {
        if (!change_hardware_is_status_key(root, key->public))
            continue;

        able_count--;
        if (able_count < role->threshold)
            return err_set(err, ERR_CONFIG,
                           "the status key %.100s is %s, which cannot sign the status, and no secret opens without a "
                           "status. %s",
                           key->name, change_hardware_words(root_hardware_kind(root, key->public)), advice);
    }
    return 0;
}
