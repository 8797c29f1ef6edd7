/* remote_state: offers the candidates to a new shelf, in the order in which a node would have received them.
 *
 * Any one node may lie, lag behind or have been restored from a backup, and so may the cache. Signatures show that a
 * document is genuine, but not that it is current. The shelf applies the nodes' own rules (shelf_offer.c, and
 * "Documents" in proto/PROTOCOL.md). This file only chooses what the shelf is offered, and in which order:
 *
 *   roots ──▶ removals ──▶ roster ──▶ inventory ──▶ status ──▶ unmerged statuses ──▶ policies
 *
 * A candidate for the roster, the inventory or the status ends in one of these states:
 *
 *   a majority holds it, or else ──▶ START ──┬── a newer one follows from it ──▶ that one is CURRENT
 *   the cache has it as current              └── none does ────────────────────▶ it is CURRENT
 *   older than the start ────────────────────┬── the root role has signed it ──▶ BASELINE
 *                                            └── otherwise ────────────────────▶ dropped
 *   a status that is not current ────────────┬── covered, settled or replayed ─▶ dropped
 *                                            └── otherwise ────────────────────▶ UNMERGED
 *
 * The next status merges the unmerged ones, so that a revocation is not lost if it has reached only one node. That
 * includes the status of a key that has been removed since. A lying node can show what such a key has signed later, but
 * only until the root role has signed a status under a root without that key. */
#include "orchestrator/client/remote/remote_state.h"
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include "common/base/mutant.h"
#include "common/documents/parts_files.h"
#include "common/documents/restore_floor.h"
#include "common/documents/revoked.h"
#include "common/documents/schema.h"
#include "common/documents/shelf_parts.h"
#include "common/documents/shelf_roots.h"
#include "common/documents/shelf_sibling.h"
#include "common/documents/status_order.h"
#include "common/documents/succession.h"
#include "orchestrator/client/path.h"
#include "orchestrator/documents/depot.h"
#include <stdlib.h>
#include <string.h>

#define SOURCE "the network"
#define BUCKET_KEY_LEN 16u

/* ---- candidates */

static bool make_room(struct remote_candidates *c)
{
    if (c->count < c->size)
        return true;

    size_t size = c->size == 0 ? 16 : 2 * c->size;
    struct remote_candidate *at = size <= REMOTE_CANDIDATES_MAX ? realloc(c->at, size * sizeof(*at)) : NULL;
    if (at == NULL)
        return false;
    c->at = at;
    c->size = size;
    return true;
}

/* A note ends with a signature, so its last bytes are evenly distributed. */
static size_t bucket_of(struct bytes note)
{
    size_t bucket = 0;
    for (size_t i = 1; i <= BUCKET_KEY_LEN && i <= note.len; i++)
        bucket = (bucket * 37 + note.p[note.len - i]) % REMOTE_CANDIDATES_BUCKETS;
    return bucket;
}

static void add_to_bucket(struct remote_candidates *c, size_t index)
{
    uint32_t *first = &c->first[bucket_of(c->at[index].note)];
    c->at[index].next = *first;
    *first = (uint32_t)index + 1;
}

struct remote_candidate *remote_candidates_add(struct remote_candidates *c, struct bytes note, bool is_new)
{
    struct remote_candidate one = {.is_new = is_new};
    struct bytes text;
    for (uint32_t position = c->first[bucket_of(note)]; position != 0; position = c->at[position - 1].next) {
        struct remote_candidate *known = &c->at[position - 1];
        if (bytes_equal(known->note, note)) {
            known->is_new = known->is_new && is_new;
            return known;
        }
    }

    if (note_text(note, &text, NULL) != 0 || document_peek(note, &one.claim, NULL) != 0 ||
        !document_type_info(one.claim.type)->is_of_network || !make_room(c))
        return NULL;

    uint8_t *copy = arena_alloc(&c->memory, note.len, 1);
    if (copy == NULL)
        return NULL;
    one.note = BYTES(memcpy(copy, note.p, note.len), note.len);
    sha256(text, one.hash);
    c->at[c->count] = one;
    add_to_bucket(c, c->count);
    return &c->at[c->count++];
}

void remote_candidates_done(struct remote_candidates *c)
{
    free(c->at);
    arena_done(&c->memory);
    *c = (struct remote_candidates){.count = 0};
}

/* Of two texts with one version, the shelf keeps the first, which is the one that more nodes hold. */
static int compare_candidates(const void *x, const void *y)
{
    const struct remote_candidate *a = x, *b = y;
    if (a->claim.type != b->claim.type)
        return document_type_rank(a->claim.type) < document_type_rank(b->claim.type) ? -1 : 1;
    if (a->claim.version != b->claim.version)
        return a->claim.version < b->claim.version ? -1 : 1;
    if (a->holder_count != b->holder_count)
        return a->holder_count > b->holder_count ? -1 : 1;
    if (a->is_new != b->is_new)
        return a->is_new ? 1 : -1;
    return bytes_compare(a->note, b->note);
}

static void sort_candidates(struct remote_candidates *c)
{
    if (c->count > 0)
        qsort(c->at, c->count, sizeof(*c->at), compare_candidates);

    memset(c->first, 0, sizeof(c->first));
    for (size_t i = 0; i < c->count; i++)
        add_to_bucket(c, i);
}

/* ---- building */

struct building {
    const struct remote_candidates *candidates;
    const struct remote_state_rules *rules;
    struct remote_state *state;
};

/* Returns a reference to the document if it is valid under this root, or NULL. */
static struct document *verify_under(const struct building *b, const struct document *root,
                                     const struct remote_candidate *c)
{
    const struct document_trust trust = {.root = root};
    struct document *d = shelf_sibling_find(b->state->shelf, root, &c->claim, c->note);
    if (d == NULL && document_open(c->note, trust, SOURCE, &d, NULL) != 0)
        return NULL;
    shelf_share_parts(b->state->shelf, d->parts);
    return d;
}

static struct document *verify(const struct building *b, const struct remote_candidate *c)
{
    return verify_under(b, shelf_root(b->state->shelf), c);
}

/* Returns a reference to the status if it is valid under any root, or NULL. */
static struct document *verify_status_of_any_key(const struct building *b, const struct remote_candidate *c)
{
    const struct shelf *shelf = b->state->shelf;
    struct document *d = NULL;
    for (size_t i = shelf_roots_count(shelf); d == NULL && i-- > 0;)
        d = verify_under(b, shelf_roots_at(shelf, i), c);
    return d;
}

/* Fetches the parts of a new document. Only a verified one can cause requests, and one without its parts is ignored. */
static bool has_parts(const struct building *b, const struct remote_candidate *c)
{
    struct parts *named = NULL;
    shelf_preload_parts(b->state->shelf, c->parts);

    const bool may_fetch = b->rules->complete != NULL && c->is_new;
    const bool names_parts = may_fetch && parts_from_text(c->note, SOURCE, &named, NULL) == 0 && named != NULL;
    if (!names_parts)
        return true;
    parts_unref(named);

    CLEANUP_POINTER(document_unref)
    struct document *d = c->claim.type == DOCUMENT_STATUS ? verify_status_of_any_key(b, c) : verify(b, c);
    return d != NULL && b->rules->complete(b->rules->arg, b->state->shelf, d) == 0;
}

/* Is there more than one node's word that the network has ever held this document? */
static bool is_confirmed(const struct building *b, const struct remote_candidate *c)
{
    const bool is_held_by_only_node = b->rules->majority == 1 && c->holder_count == 1;
    return !c->is_new || c->holder_count > 1 || is_held_by_only_node;
}

/* shelf_restore trusts its source, and makes even a refused status the last one. That is wanted only for the status of
 * a replaced key, and only if the network held it, because a stolen key can go on signing. */
static bool restore_status(const struct building *b, const struct remote_candidate *c)
{
    enum shelf_outcome outcome;
    const struct document *held = shelf_status(b->state->shelf);
    if (held != NULL && bytes_equal(held->note, c->note))
        return true;

    const struct shelf_judges judges = {.root = shelf_root(b->state->shelf)};
    CLEANUP_POINTER(document_unref) struct document *d = verify(b, c);
    int rc = ERR_THRESHOLD;
    if (d != NULL) /* at the time of its issue, so that it may have expired */
        rc = shelf_offer_opened(b->state->shelf, d, &judges, NULL, SOURCE, d->issued_ms, &outcome, &held, NULL);
    else if (is_confirmed(b, c) && (!c->is_unmerged || c->holder_count > 1))
        rc = shelf_restore(b->state->shelf, c->note, SOURCE, &outcome, &held, NULL);
    return rc == 0;
}

static bool restore(const struct building *b, const struct remote_candidate *c)
{
    enum shelf_outcome outcome;
    const struct document *d = NULL;
    if (!has_parts(b, c))
        return false;
    if (c->claim.type == DOCUMENT_STATUS)
        return restore_status(b, c);
    return shelf_restore(b->state->shelf, c->note, SOURCE, &outcome, &d, NULL) == 0;
}

/* Each root is verified by the one before it. The caller may hold back new ones that the majority has not adopted.
 * The lists of removals are sorted after the roots, of which the newest must name them. */
static void restore_roots(const struct building *b)
{
    const uint64_t max = b->rules->root_version_max;
    for (size_t i = 0; i < b->candidates->count; i++) {
        const struct remote_candidate *c = &b->candidates->at[i];
        const bool is_held_back = c->is_new && max != 0 && c->claim.version > max;
        if (c->claim.type == DOCUMENT_REMOVAL || (c->claim.type == DOCUMENT_ROOT && !is_held_back))
            (void)restore(b, c);
    }
}

static bool has_valid_successor(const struct building *b, const struct remote_candidate *c)
{
    for (const struct remote_candidate *o = c + 1; o < b->candidates->at + b->candidates->count; o++) {
        const bool is_newer = o->claim.type == c->claim.type && o->claim.version > c->claim.version;
        CLEANUP_POINTER(document_unref) struct document *d = is_newer ? verify(b, o) : NULL;
        if (d != NULL)
            return true;
    }
    return false;
}

/* The expired status that lifts a halt lacks what was revoked after it was planned. Its successor has that. Without
 * one, it must not replace the status that a majority holds, and is only merged. */
static bool is_lone_baseline(const struct building *b, const struct remote_candidate *c)
{
    CLEANUP_POINTER(document_unref) struct document *d = c->claim.type == DOCUMENT_STATUS ? verify(b, c) : NULL;
    const bool has_expired = d != NULL && d->expires_ms <= now_ms();
    return has_expired && !has_valid_successor(b, c);
}

/* Restores the START and returns its version, or 0 if there is none. The majority comes before the cache, because the
 * cache may hold a version that the network never adopted, from which the network's own do not follow. */
static uint64_t restore_start(const struct building *b, enum document_type type)
{
    const struct remote_candidates *all = b->candidates;
    const size_t majority = b->rules->majority;
    for (size_t i = 0; i < all->count; i++) {
        const struct remote_candidate *c = &all->at[i];
        const bool is_held_by_majority = majority > 0 && c->holder_count >= majority;
        if (c->claim.type == type && is_held_by_majority && restore(b, c))
            return c->claim.version;
    }

    for (size_t i = all->count; i-- > 0;) {
        const struct remote_candidate *c = &all->at[i];
        const bool was_adopted = !c->is_new && !c->is_unmerged;
        if (c->claim.type == type && was_adopted && restore(b, c))
            return c->claim.version;
    }
    return 0;
}

/* Restores a roster, an inventory or a status. */
static void restore_single(const struct building *b, enum document_type type)
{
    const struct remote_candidates *all = b->candidates;
    const uint64_t start = restore_start(b, type);

    /* One node is enough for a newer version, because the shelf accepts only what follows from the start. */
    for (size_t i = 0; i < all->count; i++) {
        const struct remote_candidate *c = &all->at[i];
        if (c->claim.type != type || c->claim.version < start)
            continue;
        const bool would_replace_start = start != 0 && c->claim.version > start;
        if (!would_replace_start || !is_lone_baseline(b, c))
            (void)restore(b, c);
    }

    /* Older ones come last, so that they cannot block the start. They can only become the BASELINE. */
    for (size_t i = 0; i < all->count; i++)
        if (all->at[i].claim.type == type && all->at[i].claim.version < start)
            (void)restore(b, &all->at[i]);
}

/* ---- statuses */

/* Would a merge of `other` add nothing? Of a removed key's status, only the lists are merged. */
static bool covers(const struct shelf *s, const struct document *current, const struct document *other,
                   uint64_t lost_at)
{
    const struct root *root = &shelf_root(s)->root;
    if (lost_at != 0)
        return succession_keeps_lists(other, current);
    return other->version < current->version && succession_status(other, current, root, root, NULL) == 0;
}

static bool is_collected(const struct remote_state *s, const struct remote_candidate *c)
{
    for (size_t i = 0; i < s->status_count; i++)
        if (hash_equal(s->statuses[i]->hash, c->hash))
            return true;
    return false;
}

static bool is_signed_by_any_root_role(const struct shelf *s, struct bytes note)
{
    for (size_t i = shelf_roots_count(s); i-- > 0;)
        if (document_check_role(note, &shelf_roots_at(s, i)->root, ROLE_ROOT, NULL) == 0)
            return true;
    return false;
}

/* Returns a reference to the newest lift that is known here, or NULL. A new root drops the baseline unless its holders
 * sign it again, but the cache keeps it. */
static struct document *find_last_lift(const struct building *b)
{
    const struct shelf *shelf = b->state->shelf;
    if (shelf_baseline(shelf, DOCUMENT_STATUS) != NULL)
        return document_ref(shelf_baseline(shelf, DOCUMENT_STATUS));

    for (size_t i = b->candidates->count; i-- > 0;) {
        const struct remote_candidate *c = &b->candidates->at[i];
        if (c->claim.type == DOCUMENT_STATUS && !c->is_new && is_signed_by_any_root_role(shelf, c->note))
            return verify_status_of_any_key(b, c);
    }
    return NULL;
}

/* The root role may have lifted what an older status says, and a node must not be able to bring that back. */
static bool is_settled(const struct building *b, const struct document *d, uint64_t lost_at)
{
    CLEANUP_POINTER(document_unref) struct document *lift = find_last_lift(b);
    if (lift == NULL || mutant("SETTLED_STATUS"))
        return false;
    return hash_equal(lift->hash, d->hash) || status_order_is_newer(b->state->shelf, lift, d, lost_at);
}

/* The changes that followed a status of release 0.4 or earlier did not sign the baseline again, so is_settled may not
 * know of a lift. */
#define WRITTEN_WITH_KEPT_BASELINE 5u

static bool may_be_replayed(const struct building *b, const struct remote_candidate *c, const struct document *d)
{
    const struct document *current = b->state->statuses[0];
    const bool is_under_earlier_root = status_order_named_root(d) < status_order_named_root(current);
    return d->status.written_level < WRITTEN_WITH_KEPT_BASELINE && !is_confirmed(b, c) && is_under_earlier_root &&
           d->version < current->version;
}

/* The status of a removed key counts while a voter holds it. The cache's copy counts until a status follows it. */
static bool is_left_behind(const struct building *b, const struct remote_candidate *c, uint64_t lost_at)
{
    const bool was_followed = status_order_named_root(b->state->statuses[0]) >= lost_at;
    const bool counts_in_cache = !c->is_new && (c->is_unmerged || !was_followed);
    const bool is_held = c->holder_count > 0 && !mutant("CARRIED_OVER");
    return lost_at != 0 && !is_held && !counts_in_cache;
}

static bool is_unmerged(const struct building *b, const struct remote_candidate *c, const struct document *d)
{
    const struct remote_state *s = b->state;
    const uint64_t lost_at = status_order_lost_at(s->shelf, d);
    if (is_left_behind(b, c, lost_at) || covers(s->shelf, s->statuses[0], d, lost_at))
        return false;
    return !is_settled(b, d, lost_at) && !may_be_replayed(b, c, d);
}

/* Lists the CURRENT status, and then the UNMERGED ones. The newest come first, because the list is bounded. */
static void collect_statuses(const struct building *b)
{
    struct remote_state *s = b->state;
    struct document *current = (struct document *)(uintptr_t)shelf_last_status(s->shelf);
    if (current == NULL)
        return;
    s->statuses[s->status_count++] = document_ref(current);

    const struct document *baseline = shelf_baseline(s->shelf, DOCUMENT_STATUS);
    for (size_t i = b->candidates->count; i-- > 0 && s->status_count < REMOTE_STATUSES_MAX;) {
        const struct remote_candidate *c = &b->candidates->at[i];
        const bool is_baseline = baseline != NULL && hash_equal(baseline->hash, c->hash);
        if (c->claim.type != DOCUMENT_STATUS || is_baseline || is_collected(s, c) || !has_parts(b, c))
            continue;

        struct document *d = verify_status_of_any_key(b, c);
        if (d != NULL && is_unmerged(b, c, d))
            s->statuses[s->status_count++] = d;
        else
            document_unref(d);
    }
}

/* ---- policies */

static bool is_named(const struct remote_state *s, const struct remote_candidate *c)
{
    for (size_t i = 0; i < s->status_count; i++) {
        const struct status_entry *e =
            status_find_entry(&s->statuses[i]->status, c->claim.type, bytes_str(c->claim.name));
        if (e != NULL && hash_equal(e->hash, c->hash))
            return true;
    }
    return false;
}

static bool has_newer_in_cache(const struct building *b, const struct remote_candidate *c)
{
    for (const struct remote_candidate *o = c + 1; o < b->candidates->at + b->candidates->count; o++) {
        const bool is_same_policy = o->claim.type == DOCUMENT_POLICY && str_equal(o->claim.name, c->claim.name);
        if (is_same_policy && !o->is_new && o->claim.version > c->claim.version)
            return true;
    }
    return false;
}

/* A cached policy stays as long as the network uses it, or may have lost it. */
static bool is_needed(const struct building *b, const struct remote_candidate *c)
{
    const bool is_in_network = c->is_new || c->holder_count > 0 || is_named(b->state, c);
    if (is_in_network)
        return true;

    if (revoked_is_removed_policy(shelf_last_status(b->state->shelf), bytes_str(c->claim.name)))
        return false;

    /* A restore from backups has left it out ("Restoring a network" in PROTOCOL.md). If it stayed, every change would
     * seem outdated on this machine. */
    if (c->claim.version < restore_floor(b->state->shelf))
        return false;
    if (b->rules->majority == 0) /* no node was asked, so nothing is known about its use */
        return true;
    if (has_newer_in_cache(b, c))
        return false;

    CLEANUP_POINTER(document_unref) struct document *d = verify(b, c);
    return d != NULL && d->expires_ms > now_ms();
}

static void restore_policies(const struct building *b)
{
    for (size_t i = 0; i < b->candidates->count; i++)
        if (b->candidates->at[i].claim.type == DOCUMENT_POLICY && is_needed(b, &b->candidates->at[i]))
            (void)restore(b, &b->candidates->at[i]);
}

static int restore_all(const struct building *b, struct err *err)
{
    restore_roots(b);
    if (shelf_root(b->state->shelf) == NULL)
        return err_set(err, ERR_DOCUMENTS, "there is no root document of %s with the pinned hash", b->rules->network);

    restore_single(b, DOCUMENT_ROSTER);
    if (shelf_roster(b->state->shelf) == NULL)
        return err_set(err, ERR_DOCUMENTS, "there is no list of nodes that is valid under the newest root");

    restore_single(b, DOCUMENT_INVENTORY);
    restore_single(b, DOCUMENT_STATUS);
    collect_statuses(b);
    restore_policies(b);
    return 0;
}

int remote_state_build(struct remote_candidates *candidates, const struct remote_state_rules *rules,
                       struct remote_state *ret, struct err *err)
{
    const struct building b = {candidates, rules, ret};
    *ret = (struct remote_state){.shelf = NULL};
    if (shelf_new(SHELF_COMMAND, rules->network, rules->root_hash, &ret->shelf) != 0)
        return err_nomem(err);

    if (rules->cache != NULL)
        shelf_search_parts_near(ret->shelf, path_in(rules->cache, "status.note").text);
    sort_candidates(candidates);

    shelf_sibling_set(ret->shelf, rules->previous);
    const int rc = restore_all(&b, err);
    shelf_sibling_set(ret->shelf, NULL);
    return rc;
}

void remote_state_done(struct remote_state *s)
{
    for (size_t i = 0; i < s->status_count; i++)
        document_unref(s->statuses[i]);
    shelf_free(s->shelf);
    *s = (struct remote_state){.shelf = NULL};
}

void remote_state_each(const struct remote_state *s, void (*visit)(void *arg, struct document *d), void *arg)
{
    static const enum document_type with_baselines[] = {DOCUMENT_INVENTORY, DOCUMENT_STATUS};
    shelf_each(s->shelf, visit, arg);

    for (size_t i = 0; i < COUNT_OF(with_baselines); i++) {
        struct document *baseline = shelf_baseline(s->shelf, with_baselines[i]);
        if (baseline != NULL && baseline != shelf_find(s->shelf, with_baselines[i], BYTES_NONE))
            visit(arg, baseline);
    }

    for (size_t i = 0; i < s->status_count; i++)
        if (s->statuses[i] != shelf_status(s->shelf))
            visit(arg, s->statuses[i]);
}
