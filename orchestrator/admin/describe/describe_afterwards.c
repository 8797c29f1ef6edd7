/* describe_afterwards: looks at the hosts, the status keys and the prefixes before and after the change. */
#include "orchestrator/admin/describe/describe_afterwards.h"
#include "common/documents/secret_name.h"
#include "common/documents/team.h"
#include "orchestrator/admin/analysis/access_workloads.h"
#include "orchestrator/admin/change/change_signatures.h"
#include "orchestrator/cli/shell_word.h"

static bool is_administrator_or_owner(const struct document *root, const char *name)
{
    for (size_t i = 0; i < root->root.owner_count; i++) {
        const struct note_key *members[TEAM_MEMBERS_MAX];
        const size_t count = team_members(&root->root, &root->root.owners[i], TEAM_HOLDER, members);
        for (size_t k = 0; k < count; k++)
            if (str_equal(change_key_name(root->network, members[k]), name))
                return true;
    }
    return change_role_has_name(root, ROLE_ROOT, name);
}

static void describe_hosts(const struct change *c, const struct document *root, struct change_words *w)
{
    const struct document *before = shelf_roster(c->base), *after = change_last_roster(c);
    struct access_names with_new_keys = {.count = 0};
    for (size_t i = 0; i < after->roster.count; i++) {
        const struct roster_node *n = &after->roster.nodes[i];
        const bool was_signer =
            change_role_has_name(c->base_root, ROLE_STATUS, n->name) && !c->base_root->root.is_founding;
        const bool is_signer = change_role_has_name(root, ROLE_STATUS, n->name);
        if (roster_find(before, bytes_str(n->name)) == NULL || (is_signer && !was_signer))
            access_names_add(&with_new_keys, n->name);
        if (was_signer && !is_signer)
            change_words_add(w, WORDS_AFTERWARDS, "Destroy the status key of %s and its backups.", n->name);
        if (is_administrator_or_owner(c->base_root, n->operator_) && !is_administrator_or_owner(root, n->operator_))
            change_words_add(w, WORDS_AFTERWARDS,
                             "%s still operates %s. To replace that node, use `enfilade add --replace`.", n->operator_,
                             n->name);
    }

    if (with_new_keys.count > 0)
        change_words_add(w, WORDS_AFTERWARDS, "Back up the keys of %s with `enfilade node backup` (manual: Back up).",
                         access_names_describe(&with_new_keys).text);
    for (size_t i = 0; i < before->roster.count; i++)
        if (roster_find(after, bytes_str(before->roster.nodes[i].name)) == NULL)
            change_words_add(w, WORDS_AFTERWARDS, "Once no secret needs %s, destroy its keys and their backups.",
                             before->roster.nodes[i].name);
}

/* A node loses its status key with the first step of its replacement, and does not get it back if that is given up. */
static void describe_standby(const struct change *c, const struct document *root, struct change_words *w)
{
    const struct roster *before = &shelf_roster(c->base)->roster;
    const struct document *after = change_last_roster(c);
    for (size_t i = 0; i < before->successor_count && root->root.role[ROLE_STATUS].count == 1; i++) {
        const char *successor = before->successors[i].successor;
        const struct roster_node *n = roster_find(after, bytes_str(before->successors[i].replaced));
        const bool loses_signer = change_role_has_name(c->base_root, ROLE_STATUS, successor) &&
                                  !change_role_has_name(root, ROLE_STATUS, successor);
        if (n != NULL && loses_signer && !change_role_has_name(root, ROLE_STATUS, n->name))
            change_words_add(w, WORDS_AFTERWARDS,
                             "No standby signer remains. On %s, run `enfilade node join %s INVITATION --status-key "
                             "--address %s --region %s --operator %s`, "
                             "with any further options of its first join. The administrators then give its lines to "
                             "`enfilade add --signers %s`.",
                             n->name, n->name, shell_word(n->addresses[0]).text, n->region, n->operator_, n->name);
    }
}

static void describe_prefix(const struct root *before, const struct root_owner *o, struct change_words *w)
{
    const struct root_owner *old = root_owner_of(before, o->prefix);
    if (before->is_founding || (old != NULL && change_keys_include(&old->key, 1, o->key.public)))
        return;

    /* describe_owners has said already that a new owner puts the values again. */
    change_words_add(w, WORDS_AFTERWARDS,
                     "%s each existing workload that needs %s*, run `enfilade enroll`, so that it learns the owner.%s",
                     old != NULL ? "Only then, on" : "On", o->prefix,
                     old != NULL ? " It no longer finds the former values afterwards." : "");
}

void describe_afterwards(const struct change *c, struct change_words *w)
{
    const struct document *root = change_last_root(c);
    describe_hosts(c, root, w);
    describe_standby(c, root, w);
    for (size_t i = 0; i < root->root.owner_count; i++)
        describe_prefix(&c->base_root->root, &root->root.owners[i], w);
}
