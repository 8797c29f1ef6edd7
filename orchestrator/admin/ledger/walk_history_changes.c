/* walk_history_changes: lists the puts and removals of secrets that the logs' DOCUMENT entries record.
 *
 * A document is identified by the envelopes that still exist, or else by a node's details. */
#include "common/documents/restore_floor.h"
#include "common/documents/secret_name.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/ledger/candidates.h"
#include "orchestrator/admin/ledger/key_names.h"
#include "orchestrator/admin/ledger/walk_history.h"
#include <stdlib.h>
#include <string.h>

static bool is_renewal(const struct secret_change *change)
{
    return change->action != NULL && str_equal(change->action, "renew");
}

void walk_history_changes_begin(struct walk_history *c)
{
    const struct walk_history_filter *f = &c->filter;
    struct secret_changes *s = &c->changes;
    s->are_wanted = !walk_history_selects_walks(f);
    c->rules.are_wanted &= s->are_wanted;
    if (f->secret == NULL)
        return;

    c->candidates = candidates_new(&c->history, f->secret);
    if (!s->are_wanted || c->shelf->remote == NULL)
        return;

    size_t count = 0;
    const struct candidate *named = candidates_named(c->candidates, &count);
    s->held = alloc_zeroed(count + 1, sizeof(*s->held));

    /* A lazy history asks only for the name's present owner. The nodes' details identify the puts of former ones. */
    const struct root_owner *owner = root_owner_of(&shelf_root(c->shelf->shelf)->root, f->secret);
    for (; s->held_count < count; s->held_count++) {
        const struct candidate *secret = &named[s->held_count];
        if (c->history.is_lazy && owner != NULL && !bytes_equal(secret->a, BYTES_OF(owner->key.public)))
            continue;

        struct err why = {.code = 0};
        if (remote_secret_get(c->shelf->remote, secret->a.p, secret->b.p, &s->held[s->held_count], NULL, &why) != 0)
            (void)fprintf(stderr, "enfilade: note: puts that were logged without details may be missing: %s\n",
                          why.text);
    }
}

static const struct document *find_envelope(const struct walk_history *c, const uint8_t hash[HASH_LEN])
{
    const struct secret_changes *s = &c->changes;
    for (const struct remote_secret *held = s->held; held != NULL && held < s->held + s->held_count; held++)
        for (size_t i = 0; i < held->count; i++)
            if (hash_equal(held->envelopes[i]->hash, hash))
                return held->envelopes[i];
    return c->filter.secret != NULL ? shelf_find_hash(c->shelf->shelf, DOCUMENT_ENVELOPE, hash) : NULL;
}

/* Returns a copy of the name, or without one the bytes in hex. */
static const char *keep_name(struct walk_history *c, const char *name, struct bytes otherwise)
{
    if (name != NULL)
        return alloc_text(&c->memory, name);

    char *hex = alloc_in(&c->memory, 2 * otherwise.len + 1, 1);
    hex_encode(otherwise, hex);
    return hex;
}

static void append(struct walk_history *c, struct secret_change change)
{
    struct secret_changes *s = &c->changes;

    s->is_cut = s->count == SECRET_CHANGES_MAX;
    if (s->is_cut)
        return;

    if (s->at == NULL)
        s->at = alloc_zeroed(SECRET_CHANGES_MAX, sizeof(*s->at));
    if (change.signer == NULL)
        change.signer = key_names_owner(c->shelf->shelf, change.owner);

    change.action = keep_name(c, change.action, BYTES_NONE);
    change.secret = keep_name(c, change.secret, BYTES_OF(change.id));
    change.signer = keep_name(c, change.signer, BYTES_OF(change.owner));

    if (change.held_by != NULL)
        change.held_by = alloc_text(&c->memory, change.held_by);

    if (walk_history_matches_signer(c->filter.signer, change.signer))
        s->at[s->count++] = change;
}

/* Nodes log a document again after a restore, and when they join. If its first entries are gone or were skipped, only
 * its own date is left. d is NULL if the document is not at hand. */
static uint64_t date_of(const struct walk_history *c, const struct walk_record *p, const struct document *d)
{
    const uint64_t logged_ms = p->events[0]->time_ms;
    if ((d != NULL ? d->version : p->version) < restore_floor(c->shelf->shelf))
        return d != NULL ? d->issued_ms : 0;
    if (d == NULL || d->issued_ms + DAY_MS > logged_ms)
        return logged_ms;
    return d->issued_ms <= c->pruned_ms || walk_history_may_be_late_copy(c, p) ? d->issued_ms : logged_ms;
}

/* A new node of release 0.10 or earlier has logged these without details, before it had a status. */
static bool is_root_or_roster(const struct walk_history *c, const uint8_t hash[HASH_LEN])
{
    const struct rosters *rosters = &c->history.rosters;
    for (size_t i = 0; i < rosters->count; i++)
        if (hash_equal(rosters->at[i]->hash, hash))
            return true;
    return shelf_find_hash(c->shelf->shelf, DOCUMENT_ROOT, hash) != NULL;
}

void walk_history_changes_add(struct walk_history *c, const struct walk_record *p)
{
    const struct log_event *first = p->events[0];
    if (!walk_history_is_in_period(&c->filter, first->time_ms))
        return; /* the other entries are copies */

    const struct document *d = find_envelope(c, first->link_hash);
    const struct envelope *e = d != NULL ? &d->envelope : NULL;
    struct secret_change change = {.logged_ms = first->time_ms,
                                   .time_ms = date_of(c, p, d),
                                   .version = p->version,
                                   .action = p->action,
                                   .secret = p->secret,
                                   .signer = p->signer,
                                   .held_by = p->held_by,
                                   .is_disputed = p->is_disputed};

    if (e != NULL) {
        change.version = e->generation;
        if (!is_renewal(&change)) /* only the node has seen the earlier envelope */
            change.action = e->origin == e->generation ? "put" : "reseal";
        change.secret = e->secret_name;
        change.signer = d->signed_by.role != TEAM_FIRST_KEY ? d->signed_by.key.name : NULL;
        change.held_by = NULL; /* the document itself says all that */
    }

    memcpy(change.owner, e != NULL ? e->owner : p->owner, sizeof(change.owner));
    change.has_signer_key = change.signer == NULL || e != NULL;
    if (change.has_signer_key)
        memcpy(change.signer_key, change.signer == NULL ? change.owner : d->signed_by.key.public, ED25519_PUBLIC_LEN);
    memcpy(change.id, e != NULL ? e->id : p->id, sizeof(change.id));
    memcpy(change.document_hash, first->link_hash, HASH_LEN);

    c->stats.false_details_count += p->has_false_details;
    const bool lacks_details = change.action == NULL && !p->has_row && !p->is_hidden;
    c->stats.unknown_change_count += lacks_details && !is_root_or_roster(c, first->link_hash);

    if (change.action != NULL && walk_history_matches_secret(&c->filter, change.secret))
        append(c, change);
}

static int compare_identities(const struct secret_change *a, const struct secret_change *b)
{
    int order = memcmp(a->owner, b->owner, sizeof(a->owner));
    if (order == 0)
        order = memcmp(a->id, b->id, sizeof(a->id));
    if (order == 0)
        order = (a->version > b->version) - (a->version < b->version);
    if (order == 0)
        order = strcmp(a->action, b->action);
    if (order == 0 && is_renewal(a))
        order = memcmp(a->document_hash, b->document_hash, HASH_LEN);
    return order != 0 ? order : strcmp(a->signer, b->signer);
}

static int newest_first(const void *x, const void *y)
{
    const struct secret_change *a = x, *b = y;
    if (a->time_ms != b->time_ms)
        return a->time_ms > b->time_ms ? -1 : 1;
    return compare_identities(b, a);
}

/* Among equal changes, one that names its holders because they differ comes first. */
static int by_identity_and_age(const void *x, const void *y)
{
    const struct secret_change *a = x, *b = y;
    int order = compare_identities(a, b);
    if (order == 0)
        order = b->is_disputed - a->is_disputed;
    return order != 0 ? order : newest_first(y, x);
}

void walk_history_changes_finish(struct secret_changes *s)
{
    size_t kept = 1;
    if (s->count == 0)
        return;

    qsort(s->at, s->count, sizeof(*s->at), by_identity_and_age);
    for (size_t i = 1; i < s->count; i++)
        if (compare_identities(&s->at[kept - 1], &s->at[i]) != 0)
            s->at[kept++] = s->at[i];
    s->count = kept;

    qsort(s->at, s->count, sizeof(*s->at), newest_first);
}

void walk_history_changes_done(struct secret_changes *s)
{
    for (size_t i = 0; i < s->held_count; i++)
        remote_secret_done(&s->held[i]);
    free(s->held);
    free(s->at);
    *s = (struct secret_changes){.count = 0};
}
