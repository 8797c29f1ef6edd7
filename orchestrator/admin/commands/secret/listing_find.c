/* listing_find: collects the rows of `secret list`, `history` and `show` from the verified envelopes of the nodes. */
#include "common/admission/holders.h"
#include "common/admission/post_quantum.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/prefix.h"
#include "common/documents/lifetime.h"
#include "common/documents/recovery.h"
#include "common/documents/secret_kind.h"
#include "common/documents/secret_name.h"
#include "common/documents/team.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/commands/secret/listing_inside.h"
#include "orchestrator/admin/commands/secret/put_plan.h"
#include "orchestrator/admin/versions/versions_incomplete.h"
#include "orchestrator/admin/versions/versions_lists.h"
#include "orchestrator/seal/payload_file.h"
#include <stdlib.h>
#include <string.h>

#define SET_ASIDE_LISTED 256u /* by `list`; `history` has no limit */

static bool is_listed(const struct listing *l, const struct envelope *e, const char *name)
{
    if (name[0] == '\0' || !str_starts_with(name, l->prefix))
        return false;
    if (l->name != NULL || l->is_of_all_owners)
        return true;

    const uint8_t *key = l->remote->key->signer.public;
    const uint8_t *team = team_of_key(shelf_root(l->remote->shelf), name, key);
    return memcmp(e->owner, key, sizeof(e->owner)) == 0 || memcmp(e->owner, team, sizeof(e->owner)) == 0;
}

static int add_row(void *arg, const struct stored_version *v, struct err *)
{
    struct listing *l = arg;
    const struct document *d = v->envelope;
    const struct envelope *e = &d->envelope;
    const char *name = l->name != NULL ? l->name : e->secret_name;
    if (l->rows == NULL)
        l->rows = alloc_zeroed(v->total_count, sizeof(*l->rows));
    if (!is_listed(l, e, name) || l->count == v->total_count)
        return 0;

    struct row *row = &l->rows[l->count++];
    *row = (struct row){.version = d->version,
                        .origin = e->origin,
                        .size = payload_plain_len(e->payload_len),
                        .issued_ms = d->issued_ms,
                        .expires_ms = d->expires_ms,
                        .access = v->listed->access,
                        .delete_ms = v->listed->delete_ms,
                        .is_current = v->state == VERSION_CURRENT,
                        .is_token_key = e->key.use != KEY_USE_NONE};

    if (secret_kind_of(e) == SECRET_KIND_ENCRYPTING)
        WORDS_COPY(row->bridge_key, e->bridge_key);
    const struct root_owner *owner = named_root_owner(l->remote, name);
    row->is_foreign = owner != NULL && !root_owner_has_key(owner, e->owner);
    row->is_unverified = holders_have_unverified(e);
    row->is_lost = versions_incomplete_is_lost(l->remote->shelf, d);
    row->has_end_date = lifetime_renewed(d) != LIFETIME_ENDLESS;
    row->is_special = put_plan_is_special(e);
    WORDS_COPY(row->name, name);
    WORDS_COPY(row->policy, e->policy_name);
    WORDS_COPY(row->signer, e->repairs.signer);
    WORDS_COPY(row->first_signer, e->repairs.signer);
    row->sealing = post_quantum_sealing(e);
    const struct document *policy = shelf_policy_in_force(l->remote->shelf, bytes_str(e->policy_name));
    row->recovery = recovery_state_on(e, policy);
    WORDS_COPY(row->operation, e->operation);
    if (policy == NULL || policy->policy.templates[0].name[0] != '\0')
        WORDS_COPY(row->weakest, e->sharings[0].template);
    memcpy(row->owner, e->owner, sizeof(row->owner));
    memcpy(row->id, e->id, sizeof(row->id));
    return 0;
}

static int compare_secrets(const struct row *a, const struct row *b)
{
    int order = strcmp(a->name, b->name);
    return order != 0 ? order : memcmp(a->owner, b->owner, sizeof(a->owner));
}

static int compare_rows(const void *left, const void *right)
{
    const struct row *a = left, *b = right;
    if ((a->access == SECRET_READABLE) != (b->access == SECRET_READABLE))
        return a->access == SECRET_READABLE ? -1 : 1;
    if (compare_secrets(a, b) != 0)
        return compare_secrets(a, b);
    if (a->version != b->version)
        return a->version > b->version ? -1 : 1;
    return (a->issued_ms < b->issued_ms) - (a->issued_ms > b->issued_ms);
}

/* Nodes may hold different renewals of a version. */
static void sort_and_drop_repeats(struct listing *l)
{
    size_t kept = 0;
    if (l->count > 0)
        qsort(l->rows, l->count, sizeof(*l->rows), compare_rows);
    for (size_t i = 0; i < l->count; i++) {
        const struct row *row = &l->rows[i], *before = kept > 0 ? &l->rows[kept - 1] : NULL;
        if (before != NULL && compare_secrets(before, row) == 0 && before->version == row->version) {
            memcpy(l->rows[kept - 1].first_signer, row->signer, sizeof(row->signer));
            continue;
        }

        l->closed_count += row->access != SECRET_READABLE;
        l->rows[kept++] = *row;
    }
    l->count = kept - l->closed_count;
}

static void keep_closed(void *, struct remote_envelopes *held)
{
    size_t kept = 0;
    for (size_t i = 0; i < held->count; i++)
        if (held->at[i].access != SECRET_READABLE)
            held->at[kept++] = held->at[i];
    held->count = kept;
}

/* `history` has every version of which no other copy counts. Otherwise only what still needs a holder is shown. */
static bool is_shown(const struct listing *l, const struct document *d)
{
    if (d->type == DOCUMENT_RECORD)
        return l->name != NULL && d->version > l->secret.highest;

    const struct envelope *e = &d->envelope;
    for (size_t i = 0; i < l->count; i++) {
        const struct row *row = &l->rows[i];
        const bool is_copy = row->version == d->version && row->expires_ms > now_ms();
        const bool replaces_it = l->name != NULL ? is_copy : row->version >= d->version;
        if (replaces_it && memcmp(row->id, e->id, sizeof(e->id)) == 0)
            return false;
    }
    return l->name != NULL || (l->set_aside_count < SET_ASIDE_LISTED && is_listed(l, e, e->secret_name));
}

static int add_set_aside(void *arg, struct document *d, struct err *)
{
    struct listing *l = arg;
    if (!is_shown(l, d))
        return 0;

    l->set_aside = alloc_resize(l->set_aside, l->set_aside_count + 1, sizeof(struct document *));
    l->set_aside[l->set_aside_count++] = document_ref(d);
    return 0;
}

static int count_if_listed(void *arg, struct document *d, struct err *)
{
    struct listing *l = arg;
    l->blocked_count += is_listed(l, &d->envelope, d->envelope.secret_name);
    return 0;
}

static int count_blocked(struct listing *l, const struct versions_query *q, struct err *err)
{
    CLEANUP(remote_envelopes_done) struct remote_envelopes list = {0};
    size_t older_count = 0;
    TRY(versions_lists_withdrawn(q, &list, &older_count, err));
    return versions_lists_fetch(q, list.at, list.count, count_if_listed, l, err);
}

static int collect_secrets(struct listing *l, const uint8_t *owner, struct err *err)
{
    struct versions_query q = {l->remote, .owner = owner, .prefix = l->prefix[0] != '\0' ? l->prefix : NULL, .arg = l};
    if (l->is_of_removed) {
        q.scope = VERSIONS_NOT_SET_ASIDE;
        q.shorten = keep_closed;
        return versions_each(&q, add_row, err);
    }

    q.scope = l->is_export ? VERSIONS_NOT_SET_ASIDE : VERSIONS_CURRENT;
    q.is_repeated = true;
    TRY(versions_each(&q, add_row, err));
    TRY(count_blocked(l, &q, err));
    return versions_lists_each_set_aside(&q, add_set_aside, err);
}

static int collect_history(struct listing *l, struct err *err)
{
    struct named n;
    TRY(named_find(l->remote, l->name, &n, err));
    TRY(remote_secret_get(l->remote, n.owner, n.id, &l->secret, NULL, err));
    if (l->secret.highest == 0 && named_former(l->remote, l->name, &n)) {
        remote_secret_done(&l->secret);
        TRY(remote_secret_get(l->remote, n.owner, n.id, &l->secret, NULL, err));
    }

    /* The renewals are rows too, because the earliest shows who has put the version. */
    for (size_t i = 0; i < l->secret.count; i++) {
        struct document *d = l->secret.envelopes[i];
        const struct stored_version v = {d, d == l->secret.current ? VERSION_CURRENT : VERSION_OLDER,
                                         remote_secret_entry(&l->secret.list, d), .total_count = l->secret.count};
        TRY(add_row(l, &v, err));
    }

    const struct versions_query q = {l->remote, .owner = n.owner, .set_aside_id = n.id, .arg = l};
    TRY(versions_lists_each_set_aside(&q, add_set_aside, err));
    if (l->secret.highest == 0 && l->set_aside_count == 0)
        return named_absent(l->name, &l->secret, err);
    return 0;
}

static bool is_owner(const struct remote *r)
{
    if (r->key == NULL)
        return false;

    for (size_t i = 0; i < r->count; i++)
        if ((r->nodes[i]->rights & LOGIN_OWNER) != 0)
            return true;
    return false;
}

static bool has_teams(const struct listing *l)
{
    return shelf_root(l->remote->shelf)->root.team_line_count > 0;
}

/* Returns NULL if the key may have secrets of several owners. add_row then selects them. */
static const uint8_t *only_owner(const struct listing *l)
{
    return l->is_of_all_owners || has_teams(l) ? NULL : l->remote->key->signer.public;
}

/* An empty list for a mistyped prefix would say that there are no secrets. The root decides, because a script may ask
 * before the first put. A root without owners leaves the names to the policies. */
static int check_prefix(const struct listing *l, struct err *err)
{
    const struct root *root = &shelf_root(l->remote->shelf)->root;
    if (l->rows != NULL || l->set_aside_count + l->blocked_count > 0 || root->owner_count == 0)
        return 0;

    for (const struct root_owner *o = root->owners; o < root->owners + root->owner_count; o++)
        if (str_starts_with(l->prefix, o->prefix) || str_starts_with(o->prefix, l->prefix))
            return 0;
    return err_set(err, ERR_NOT_FOUND,
                   "no team owns names that begin with '%.130s'; `enfilade secret list --all` lists the secrets",
                   l->prefix);
}

int listing_find(struct listing *l, struct err *err)
{
    TRY(named_connect(&l->options, &l->remote, err));
    l->is_of_all_owners = l->is_of_all_owners || !is_owner(l->remote);
    if (l->name == NULL)
        TRY(collect_secrets(l, only_owner(l), err));
    else
        TRY(collect_history(l, err));

    sort_and_drop_repeats(l);
    return check_prefix(l, err);
}
