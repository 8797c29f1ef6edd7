/* describe_hardware: says which keys a change marks as hardware keys. */
#include "common/documents/secret_name.h"
#include "common/documents/team.h"
#include "orchestrator/admin/change/change_hardware.h"
#include "orchestrator/admin/change/change_signatures.h"
#include "orchestrator/admin/describe/describe_inside.h"
#include "orchestrator/cli/shell_word.h"

/* Returns true if none of the prefix's owners stays with the same key. */
static bool needs_old_key(const struct root *before, const struct root *next, const struct root_owner *o)
{
    const struct note_key *holders[TEAM_MEMBERS_MAX];
    const size_t count = team_members(next, o, TEAM_HOLDER, holders);
    for (size_t i = 0; i < count; i++)
        if (change_hardware_find_key(before, holders[i]->public) != NULL)
            return false;
    return root_owner_has_key(root_find_prefix(before, o->prefix), o->key.public);
}

static void describe_handover(const struct change *c, const struct root *next, const struct root_owner *o,
                              struct change_words *w)
{
    const struct note_key *holders[TEAM_MEMBERS_MAX];
    if (!needs_old_key(&c->base_root->root, next, o) || team_members(next, o, TEAM_HOLDER, holders) == 0)
        return;

    const char *name = change_key_name(c->network, holders[0]);
    change_words_add(
        w, WORDS_SIGNERS,
        "To keep the secrets of %s*, %s runs this command once more, with --key and the old key. If that "
        "key is lost, cancel this change, and add --team %s=%s to the command. The values must then be put "
        "again.",
        o->prefix, name, o->prefix, shell_word(name).text);
}

void describe_hardware_marks(const struct document *before, const struct document *next, struct change_words *w)
{
    for (size_t i = 0; i < next->root.hardware_key_count; i++) {
        const struct hardware_key *mark = &next->root.hardware_keys[i];
        const struct note_key *key = change_hardware_find_key(&next->root, mark->public);
        if (key != NULL && root_hardware_kind(&before->root, mark->public) != mark->kind)
            change_words_add(w, WORDS_CHANGES, "The key of %s is marked as %s.", change_key_name(next->network, key),
                             change_hardware_words(mark->kind));
        if (key != NULL && change_hardware_is_status_key(&next->root, mark->public))
            change_words_add(w, WORDS_WARNINGS,
                             "The status key of %s is %s, which cannot sign the status, so it is no standby. While it "
                             "has that role, other administrators may have to sign in its place to lift a halt or a "
                             "revocation, or to restore the network. "
                             "`enfilade add --only-signers` with the other keys takes the role from it.",
                             change_key_name(next->network, key), change_hardware_words(mark->kind));
    }
}

void describe_hardware(const struct change *c, struct change_words *w)
{
    const struct root *before = &c->base_root->root, *next = &change_last_root(c)->root;
    if (change_hardware_raises(c))
        change_words_add(
            w, WORDS_WARNINGS,
            "The network will accept signatures in OpenSSH's form, which hardware keys need. That cannot be undone.");

    bool has_successor = false;
    for (size_t i = 0; i < next->hardware_key_count; i++) {
        const struct note_key *key = change_hardware_successor(before, next, &next->hardware_keys[i]);
        if (key == NULL)
            continue;

        has_successor = true;
        change_words_add(w, WORDS_SIGNERS,
                         "%s must sign with the new key, so that no key is removed before that one has worked.",
                         change_key_name(c->network, key));
    }

    for (size_t i = 0; has_successor && i < next->owner_count; i++)
        describe_handover(c, next, &next->owners[i], w);
}
