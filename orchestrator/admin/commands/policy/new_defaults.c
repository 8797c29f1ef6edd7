/* new_defaults: fetches the root and the roster, and takes the owner and the stages from them. */
#include "orchestrator/admin/commands/policy/new_defaults.h"
#include "common/base/cleanup.h"
#include "common/documents/secret_name.h"
#include "common/documents/team.h"
#include "orchestrator/admin/analysis/prefix_policies.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/loader/loader.h"
#include "orchestrator/cli/cli.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const struct note_key *owner_of_prefix(const struct root *root, const char *prefix)
{
    if (prefix == NULL || prefix[0] == '\0')
        return NULL;

    const struct root_owner *owner = root_find_prefix(root, prefix);
    return owner != NULL ? &owner->key : NULL;
}

static bool is_holder(const struct root *root, const struct remote *remote, const struct note_key *owner)
{
    return remote != NULL && remote->key != NULL &&
           team_has_member(root, owner->public, remote->key->signer.public, TEAM_HOLDER);
}

/* The owner for whom the user is a holder, or else the only owner. */
static const struct note_key *default_owner(const struct root *root, const struct remote *remote)
{
    bool is_only = root->owner_count > 0;
    for (size_t i = 0; i < root->owner_count; i++) {
        const struct note_key *key = &root->owners[i].key;
        if (is_holder(root, remote, key))
            return key;
        is_only &= memcmp(key->public, root->owners[0].key.public, ED25519_PUBLIC_LEN) == 0;
    }
    return is_only ? &root->owners[0].key : NULL;
}

static const struct note_key *listed_owner(const struct root *root, const char *list)
{
    struct note_key key;
    char first[1024];
    (void)snprintf(first, sizeof(first), "%.*s", (int)strcspn(list, ", "), list);
    if (note_key_parse(first, &key, &(struct err){0}) != 0)
        return NULL;

    for (size_t i = 0; i < root->owner_count; i++)
        if (memcmp(root->owners[i].key.public, key.public, ED25519_PUBLIC_LEN) == 0)
            return &root->owners[i].key;
    return NULL;
}

static void set_owner(const struct note_key *key, struct new_defaults *d)
{
    CLEANUP(buf_done) struct buf text = {.max = sizeof(d->owner) - 1};
    note_key_text(key, &text);
    if (buf_ok(&text))
        memcpy(d->owner, text.p, text.len);
}

/* A team's first key may belong to somebody who has left. */
static void set_holders(const struct root *root, const struct note_key *owner, struct new_defaults *d)
{
    const struct root_owner *o = root->owners;
    while (&o->key != owner)
        o++;

    const struct note_key *holders[TEAM_MEMBERS_MAX];
    const size_t count = team_members(root, o, TEAM_HOLDER, holders);
    CLEANUP(buf_done) struct buf text = {.max = sizeof(d->holders) - 1};
    for (size_t i = 0; i < count; i++) {
        buf_str(&text, i > 0 ? " " : "");
        note_key_text(holders[i], &text);
    }
    if (buf_ok(&text) && text.len > 0)
        memcpy(d->holders, text.p, text.len);
}

/* `owner` may be NULL. Whoever owns several prefixes must name one, or one application would get another's workloads.
 */
static void find_models(const struct loader *l, const struct note_key *owner, bool is_default, struct new_defaults *d)
{
    CLEANUP(prefix_policies_done) struct prefix_policies s;
    prefix_policies_open(&s, l->shelf);
    d->models = alloc_zeroed(s.root->owner_count + 1, sizeof(*d->models));

    size_t meant_count = 0;
    for (size_t i = 0; i < s.root->owner_count; i++) {
        const struct root_owner *o = &s.root->owners[i];
        const bool has_same_key = owner != NULL && memcmp(o->key.public, owner->public, ED25519_PUBLIC_LEN) == 0;
        const bool may_be_meant = has_same_key || (is_default && is_holder(s.root, l->remote, &o->key));
        meant_count += may_be_meant;

        const struct document *own = prefix_policies_own(&s, o);
        if (own == NULL || (!may_be_meant && prefix_policies_count_claims(&s, o) != 1))
            continue;
        d->models[d->model_count++] = document_ref(shelf_find_hash(s.shelf, DOCUMENT_POLICY, own->hash));
        if (&o->key != owner)
            continue;
        d->own_model = d->models[d->model_count - 1];
        WORDS_COPY(d->prefix, o->prefix);
    }

    if (meant_count > 1 && !d->is_owner_named)
        d->own_model = NULL;
}

static int read_network(const struct loader *l, const char *owners, struct new_defaults *ret, struct err *err)
{
    const struct document *root = shelf_root(l->shelf);
    const struct document *roster = shelf_roster(l->shelf);
    struct new_defaults d = {.is_connected = true};
    if (root == NULL || roster == NULL)
        return err_set(err, ERR_DOCUMENTS, "the network's root or roster is missing");

    const struct document *status = shelf_last_status(l->shelf);
    TRY(policy_shape_choose(roster, status, &d.shape, err));
    (void)snprintf(d.needs, sizeof(d.needs), d.shape.stage_count > 1 ? "%u,%u" : "%u", d.shape.needs[0],
                   d.shape.needs[1]);
    WORDS_COPY(d.name, root->network);

    const struct note_key *owner = owner_of_prefix(&root->root, owners);
    d.is_owner_named = owner != NULL;
    if (owner == NULL)
        owner = owners != NULL ? listed_owner(&root->root, owners) : default_owner(&root->root, l->remote);
    if (owner != NULL) {
        set_owner(owner, &d);
        set_holders(&root->root, owner, &d);
    }
    find_models(l, owner, owners == NULL, &d);

    d.root = document_ref(shelf_root(l->shelf));
    d.roster = document_ref(shelf_roster(l->shelf));
    d.status = status != NULL ? document_ref((struct document *)status) : NULL;
    *ret = d;
    return 0;
}

int new_defaults_load(const char *config, const char *network, const char *owners, bool may_be_offline,
                      struct new_defaults *ret, struct err *err)
{
    const struct loader_source source = {.config = cli_config(config), .accepts_minority = true};
    CLEANUP(loader_close) struct loader l = {0};
    *ret = (struct new_defaults){.is_connected = false};
    if (!loader_is_connected(source.config, network)) {
        if (config != NULL)
            return err_set(err, ERR_USAGE, "--config: %s is not connected to %s; run `enfilade connect INVITATION`",
                           config, network != NULL ? network : "a network");
        return 0;
    }

    int rc = loader_open(&source, &l, err);
    if (rc == 0)
        rc = read_network(&l, owners, ret, err);

    if (rc != 0 && !may_be_offline && network != NULL && owners != NULL)
        return err_wrap(err, rc, "without the network, give --needs and --evidence");
    if (rc == 0 || !may_be_offline)
        return rc;
    *err = (struct err){0};
    return 0;
}

void new_defaults_done(struct new_defaults *d)
{
    document_unref(d->root);
    document_unref(d->roster);
    document_unref(d->status);
    for (size_t i = 0; i < d->model_count; i++)
        document_unref(d->models[i]);
    free(d->models);
}
