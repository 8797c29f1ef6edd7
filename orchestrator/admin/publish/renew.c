/* renew: the next status. */
#include "orchestrator/admin/publish/renew.h"
#include "common/base/macros.h"
#include "common/base/minmax.h"
#include "common/base/mutant.h"
#include "common/base/value_text.h"
#include "common/base/word_list.h"
#include "common/documents/devices.h"
#include "common/documents/shelf_parts.h"
#include "common/documents/status_order.h"
#include "common/documents/write.h"
#include "common/evidence/machine_name.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/loader/active_versions.h"
#include "orchestrator/admin/loader/envelope_index.h"
#include "orchestrator/admin/publish/hold_back.h"
#include "orchestrator/admin/publish/issued_archive.h"
#include "orchestrator/admin/publish/lift_report.h"
#include "orchestrator/admin/publish/next_revocations.h"
#include "orchestrator/client/remote/remote_policies.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define ENTRIES_MAX (SHELF_POLICIES_MAX + 3u) /* with the root, the roster and the inventory */

struct filling {
    const struct loader *documents;
    const struct shelf *shelf;
    const struct renew_changes *changes;
    struct status *status;
    bool full;
};

/* ---- removed policies */

/* Thousands of policies may come back, so only the complete cure for a stolen status key lifts all removals. */
static bool lifts_removal(const struct renew_changes *c, const char *id)
{
    for (size_t i = 0; i < c->lifted_count; i++) {
        name_text lifted;
        revoked_policy_id(bytes_str(c->lifted[i].policy), lifted);
        if (c->lifted[i].policy[0] != '\0' && str_equal(lifted, id))
            return true;
    }
    return c->lift_halts && c->lift_revocations;
}

static bool is_removed(const struct filling *f, const char *policy)
{
    const struct renew_changes *c = f->changes;
    if (word_list_has(c->removed_policies, c->removed_policy_count, policy))
        return true;
    if (c->first || !revoked_is_removed_policy(shelf_last_status(f->shelf), bytes_str(policy)))
        return false;

    name_text id;
    revoked_policy_id(bytes_str(policy), id);
    return !lifts_removal(c, id);
}

static void drop_halts_of_removed(const struct filling *f)
{
    struct status *s = f->status;
    size_t kept = 0;
    for (size_t i = 0; i < s->halt_count; i++)
        if (!is_removed(f, s->halts[i].policy))
            s->halts[kept++] = s->halts[i];
    s->halt_count = kept;
}

/* ---- entries, revocations and halts */

static void add_entry(struct filling *f, const struct status_entry *e)
{
    if (is_removed(f, e->name))
        return;

    if (f->status->document_count == ENTRIES_MAX)
        f->full = true;
    else
        f->status->documents[f->status->document_count++] = *e;
}

static void add_document(void *arg, struct document *d)
{
    struct filling *f = arg;
    bool named = d->type == DOCUMENT_POLICY;
    bool is_single = d->type == DOCUMENT_ROOT || d->type == DOCUMENT_ROSTER || d->type == DOCUMENT_INVENTORY;
    if (!is_single && !named)
        return;
    if (shelf_find(f->shelf, d->type, named ? bytes_str(d->name) : BYTES_NONE) != d)
        return; /* an older version, kept for envelopes that name it */

    struct status_entry e = {.type = d->type, .version = d->version};
    words_copy(e.name, sizeof(e.name), named ? d->name : "");
    memcpy(e.hash, d->hash, HASH_LEN);
    add_entry(f, &e);
}

static struct status_entry *find_entry(const struct status *s, const struct status_entry *e)
{
    return active_versions_entry(s, e->type, e->name);
}

/* A node that has the text which was named first would refuse the other one, and the status that names it. */
static int named_otherwise(const struct document *last, const struct status_entry *was, const struct status_entry *is,
                           struct err *err)
{
    return err_set(err, ERR_USAGE,
                   "the %s%s%s here has version %llu (hash %s), but status %llu named a different text with that "
                   "version (hash %s), so it would stop every node. Base version %llu on the named one, which nodes "
                   "and configuration servers have",
                   document_type_name(is->type), is->name[0] != '\0' ? " " : "", is->name,
                   (unsigned long long)is->version, hex_text(BYTES_OF(is->hash)).text,
                   (unsigned long long)last->version, hex_text(BYTES_OF(was->hash)).text,
                   (unsigned long long)is->version + 1);
}

/* Keeps each entry of `last` whose document the shelf lacks, or has only in an older version. */
static int keep_named(struct filling *f, const struct document *last, const struct document *next, bool prefers_own,
                      struct err *err)
{
    status_sort(f->status);
    const struct status own = *f->status; /* without what this loop adds */
    for (size_t i = 0; i < last->status.document_count; i++) {
        const struct status_entry *e = &last->status.documents[i];
        struct status_entry *mine = find_entry(&own, e);
        if (!shelf_binds(f->shelf, e->type))
            continue;

        if (mine == NULL) {
            const bool is_lost_policy = e->type == DOCUMENT_POLICY && !remote_policies_are_partial(f->shelf);
            if (!is_lost_policy || !status_halts(next, BYTES_NONE, bytes_str(e->name)))
                add_entry(f, e);
        } else if (mine->version < e->version) {
            *mine = *e;
        } else if (!prefers_own && mine->version == e->version && !hash_equal(mine->hash, e->hash)) {
            return named_otherwise(last, e, mine, err);
        }
    }

    status_sort(f->status);
    return 0;
}

static void revoke(struct status *s, enum revoked_kind kind, const char *id)
{
    struct revocation *r = &s->revocations[s->revocation_count];
    for (size_t i = 0; i < s->revocation_count; i++) {
        if (s->revocations[i].kind == kind && str_equal(s->revocations[i].id, id))
            return;
    }

    r->kind = kind;
    words_copy(r->id, sizeof(r->id), id);
    s->revocation_count++;
}

static void revoke_hash(struct status *s, const struct revocation *r)
{
    for (size_t i = 0; i < s->revocation_count; i++)
        if (s->revocations[i].kind == r->kind && hash_equal(s->revocations[i].hash, r->hash))
            return;
    s->revocations[s->revocation_count++] = *r;
}

static bool is_same_halt(const struct halt *a, const struct halt *b)
{
    return a->network == b->network && str_equal(a->node, b->node) && str_equal(a->policy, b->policy);
}

static void halt(struct status *s, struct halt h)
{
    for (size_t i = 0; i < s->halt_count; i++)
        if (is_same_halt(&s->halts[i], &h))
            return;
    s->halts[s->halt_count++] = h;
}

static void apply(struct status *s, const struct renew_changes *c)
{
    for (size_t i = 0; i < c->revoke_node_count; i++)
        revoke(s, REVOKED_NODE, c->revoke_nodes[i]);
    for (size_t i = 0; i < c->revoke_hash_count; i++)
        revoke_hash(s, &c->revoke_hashes[i]);

    if (c->halt_network)
        halt(s, (struct halt){.network = true});
    for (size_t i = 0; i < c->halt_node_count; i++) {
        struct halt h = {.network = false};
        words_copy(h.node, sizeof(h.node), c->halt_nodes[i]);
        halt(s, h);
    }
    for (size_t i = 0; i < c->halt_policy_count; i++) {
        struct halt h = {.network = false};
        words_copy(h.policy, sizeof(h.policy), c->halt_policies[i]);
        halt(s, h);
    }
}

/* ---- statuses that have diverged from the last one */

static int merge_revocations(struct status *s, const struct status *other, struct err *err)
{
    for (size_t i = 0; i < other->revocation_count; i++) {
        const struct revocation *r = &other->revocations[i];
        if (s->revocation_count >= STATUS_LISTED_MAX + 2 * RENEW_CHANGES_MAX)
            return err_set(err, ERR_FULL, "the statuses that the nodes hold have too many revocations to be merged");
        if (r->kind == REVOKED_NODE)
            revoke(s, r->kind, r->id);
        else if (r->kind != REVOKED_DEVICE)
            revoke_hash(s, r);
    }
    return 0;
}

static int merge_status(struct status *s, const struct status *other, const struct renew_changes *c, struct err *err)
{
    if (!c->lift_halts)
        for (size_t i = 0; i < other->halt_count; i++)
            halt(s, other->halts[i]);
    if (!c->lift_revocations)
        TRY(merge_revocations(s, other, err));
    return 0;
}

static void lift(struct status *s, const struct halt *h)
{
    size_t kept = 0;
    if (s->halts != NULL)
        for (const struct halt *own = s->halts; own < s->halts + s->halt_count; own++)
            if (!is_same_halt(own, h))
                s->halts[kept++] = *own;
    s->halt_count = kept;
}

static void lift_node(struct status *s, const char *name)
{
    size_t kept = 0;
    for (size_t i = 0; i < s->revocation_count; i++)
        if (s->revocations[i].kind != REVOKED_NODE || !str_equal(s->revocations[i].id, name))
            s->revocations[kept++] = s->revocations[i];
    s->revocation_count = kept;
}

static bool is_other(const struct document *merged, const struct document *last)
{
    return last == NULL || !hash_equal(merged->hash, last->hash);
}

/* A removed key can go on signing, and one node can show that. So its status adds no level and no documents. */
static bool is_of_current_key(const struct shelf *s, const struct document *merged)
{
    return status_order_lost_at(s, merged) == 0;
}

/* ---- checking names, because a mistyped one would be signed and would stop nobody */

struct names {
    const struct filling *f;
    const struct status *last; /* what it revoked or halted may be named again, though no other document has it now */
    const char *wanted;
    bool found;
    struct buf known; /* " n1 n2", as far as there is room */
};

static void compare(struct names *n, const char *name)
{
    n->found = n->found || (name[0] != '\0' && str_equal(name, n->wanted));
}

static void add_name(struct names *n, const char *name)
{
    compare(n, name);
    buf_printf(&n->known, " %s", name);
}

static void compare_revoked(struct names *n, enum revoked_kind kind)
{
    for (size_t i = 0; i < n->last->revocation_count; i++)
        if (n->last->revocations[i].kind == kind)
            compare(n, n->last->revocations[i].id);
}

static void add_nodes(struct names *n)
{
    const struct document *roster = shelf_roster(n->f->shelf);
    if (roster != NULL)
        for (size_t i = 0; i < roster->roster.count; i++)
            add_name(n, roster->roster.nodes[i].name);
    compare_revoked(n, REVOKED_NODE);
    for (size_t i = 0; i < n->last->halt_count; i++)
        compare(n, n->last->halts[i].node);
}

static int add_device(void *arg, const struct device *d)
{
    struct names *n = arg;
    add_name(n, d->id);
    return buf_ok(&n->known) ? 0 : ERR_FULL;
}

static void add_devices(struct names *n)
{
    (void)!devices_each(shelf_inventory(n->f->shelf), add_device, n, NULL);
}

static void add_policies(struct names *n)
{
    const struct status *next = n->f->status;
    for (size_t i = 0; i < next->document_count; i++)
        if (next->documents[i].type == DOCUMENT_POLICY)
            add_name(n, next->documents[i].name);
    for (size_t i = 0; i < n->last->document_count; i++)
        if (n->last->documents[i].type == DOCUMENT_POLICY && find_entry(next, &n->last->documents[i]) == NULL)
            add_name(n, n->last->documents[i].name);
    for (size_t i = 0; i < n->last->halt_count; i++)
        compare(n, n->last->halts[i].policy);
}

static int check_name(struct names n, const char *kind, void (*add)(struct names *n), struct err *err)
{
    buf_init(&n.known, 500);
    add(&n);
    int rc = 0;
    if (!n.found) {
        const char *end = n.known.len == 0 ? " none" : "";
        rc = err_set(err, ERR_NOT_FOUND, "the documents name no %s '%.70s'; they name:%.*s%s", kind, n.wanted,
                     PRINTF_BYTES(n.known), buf_ok(&n.known) ? end : " and more");
    }
    buf_done(&n.known);
    return rc;
}

static int check_names(const struct filling *f, const struct status *last, const struct renew_changes *c,
                       struct err *err)
{
    const struct {
        const char *kind, *const *names;
        size_t count;
        void (*add)(struct names *n);
    } rows[] = {{"node", c->revoke_nodes, c->revoke_node_count, add_nodes},
                {"node", c->halt_nodes, c->halt_node_count, add_nodes},
                {"policy", c->halt_policies, c->halt_policy_count, add_policies}};
    if (c->are_names_checked)
        return 0;

    for (size_t r = 0; r < COUNT_OF(rows); r++)
        for (size_t i = 0; i < rows[r].count; i++)
            TRY(check_name((struct names){.f = f, .last = last, .wanted = rows[r].names[i]}, rows[r].kind, rows[r].add,
                           err));
    return 0;
}

/* Allocates the lists, and copies what stays of `old`. Devices and withdrawals are left to next_revocations.c. */
static void make_room(struct status *s, struct arena *memory, const struct status *old, const struct renew_changes *c)
{
    size_t halts = old != NULL && !c->lift_halts ? old->halt_count : 0;
    size_t more_halts = 2 * RENEW_CHANGES_MAX + 1;
    for (size_t i = 0; i < c->merged_count; i++)
        more_halts += c->merged[i]->status.halt_count;

    s->documents = alloc_in(memory, ENTRIES_MAX, sizeof(*s->documents));
    s->revocations = alloc_in(memory, STATUS_LISTED_MAX + 2 * RENEW_CHANGES_MAX, sizeof(*s->revocations));
    s->halts = alloc_in(memory, halts + more_halts, sizeof(*s->halts));
    s->withdrawals = alloc_in(memory, STATUS_LISTED_MAX, sizeof(*s->withdrawals));

    if (old != NULL && !c->lift_revocations)
        for (size_t i = 0; i < old->revocation_count; i++)
            if (old->revocations[i].kind != REVOKED_DEVICE)
                s->revocations[s->revocation_count++] = old->revocations[i];
    if (halts > 0)
        memcpy(s->halts, old->halts, halts * sizeof(*s->halts));
    s->halt_count = halts;
}

/* ---- devices and withdrawals */

struct revoking {
    const struct filling *f;
    const struct renew_changes *changes;
    const struct document *inventory;
    struct row_set ids;  /* of its parts */
    size_t lifted_count; /* withdrawals */
    struct next_revocations next;
    struct buf hash_ids; /* name_text each: the revocations by hash that go into parts */
};

static bool is_enrolled(const struct revoking *r, const char *id)
{
    struct device d;
    return devices_in_index(r->inventory, &r->ids, id, &d);
}

static bool lifts_device(const struct renew_changes *c, const char *id)
{
    if (revoked_is_policy_id(id))
        return lifts_removal(c, id);

    if (c->dropped_devices != NULL && row_set_find(c->dropped_devices, bytes_str(id)) != NULL)
        return true;
    if (word_list_has(c->lifted_devices, c->lifted_device_count, id))
        return true;
    return c->lift_revocations;
}

/* Nodes know a device's id only from the inventory, and accept no inventory older than the status names. They know a
 * machine's name from its certificate. */
static bool drops_device(void *arg, const char *id)
{
    const struct revoking *r = arg;
    const bool needs_no_row = revoked_is_hash_id(id) || (machine_name_is_valid(id) && !mutant("MACHINE_COMPACTED"));
    return lifts_device(r->changes, id) || (r->changes->compacts && !is_enrolled(r, id) && !needs_no_row);
}

static bool lifts_withdrawal(struct revoking *r, const struct withdrawal *w)
{
    const char *network = shelf_root(r->f->shelf)->network;
    for (size_t i = 0; i < r->changes->lifted_withdrawal_count; i++)
        if (revoked_names_withdrawal(network, r->changes->lifted_withdrawals[i], w)) {
            r->lifted_count++;
            return true;
        }
    return false;
}

/* No node opens an envelope that has expired. */
static bool drops_withdrawal(void *arg, const struct withdrawal *w)
{
    static const struct issued_archive nothing;
    const struct renew_changes *c = ((const struct revoking *)arg)->changes;
    return lifts_withdrawal(arg, w) ||
           (c->compacts && issued_archive_generations_expired(c->expired != NULL ? c->expired : &nothing, w));
}

static int check_compacting(const struct revoking *r, struct err *err)
{
    const struct status_entry *named = find_entry(r->f->status, &(struct status_entry){.type = DOCUMENT_INVENTORY});
    if (r->inventory != NULL && named != NULL && status_entry_names(named, r->inventory))
        return 0;
    return err_set(err, ERR_DOCUMENTS,
                   "the current inventory is missing; it is needed to decide which revocations can be dropped");
}

static int revoke_device(struct revoking *r, const char *id)
{
    static const struct status none;
    const bool is_known = r->changes->are_devices_checked || is_enrolled(r, id) || machine_name_is_valid(id);
    if (!is_known && revoked_check_device(r->next.last, bytes_str(id), NULL) != ERR_REVOKED)
        TRY(check_name((struct names){.f = r->f, .last = &none, .wanted = id}, "device", add_devices, r->next.err));
    return next_revocations_device(&r->next, id);
}

static bool has_older(void *, const struct envelope_header *c)
{
    return c->generation > 1;
}

/* Of two rows for one secret the later one counts, so each row gets the highest generation that any status has. */
static int withdraw(void *arg, const struct withdrawal *w)
{
    struct revoking *r = arg;
    struct withdrawal highest = *w;
    if (lifts_withdrawal(r, w))
        return 0;

    for (size_t i = 0; i < r->changes->merged_count; i++) {
        uint64_t least = 0;
        TRY(revoked_least_generation(r->changes->merged[i], w->owner, w->envelope, &least, r->next.err));
        highest.least_generation = max_u64(highest.least_generation, least);
    }
    return next_revocations_withdraw(&r->next, &highest);
}

static int merge_device(void *arg, const char *id)
{
    struct revoking *r = arg;
    return lifts_device(r->changes, id) ? 0 : next_revocations_device(&r->next, id);
}

static int merge_lists(struct revoking *r, const struct document *other, struct err *err)
{
    const struct status *s = &other->status;
    for (size_t i = 0; i < s->revocation_count; i++)
        if (s->revocations[i].kind == REVOKED_DEVICE)
            TRY(merge_device(r, s->revocations[i].id));
    for (size_t i = 0; i < s->withdrawal_count; i++)
        TRY(withdraw(r, &s->withdrawals[i]));
    return revoked_each_in_parts(other, r->next.last, &(struct revoked_visits){merge_device, withdraw, r}, err);
}

static int withdraw_older(void *arg, const struct indexed_envelope *e, struct err *err)
{
    const struct document *d = e->document;
    (void)err; /* withdraw sets the same error through r->next */
    struct withdrawal w = {.least_generation = d->version};
    memcpy(w.envelope, d->envelope.id, sizeof(w.envelope));
    memcpy(w.owner, d->envelope.owner, sizeof(w.owner));
    return withdraw(arg, &w);
}

static bool was_listed(const struct renew_changes *c, const struct document *last, const struct revocation *v)
{
    bool is_listed = last != NULL && revoked_is_listed(&last->status, v->kind, BYTES_OF(v->hash));
    for (size_t i = 0; i < c->merged_count && !is_listed; i++)
        is_listed = revoked_is_listed(&c->merged[i]->status, v->kind, BYTES_OF(v->hash));
    return is_listed;
}

/* What a text has listed once can leave it only with the root threshold, as when it is compacted. */
static void take_out_hashes(struct revoking *r, const struct document *last, struct status *s)
{
    size_t kept = 0;
    if (s->revocation_count <= STATUS_ROUTINE_MAX)
        return;

    for (size_t i = 0; i < s->revocation_count; i++) {
        const struct revocation v = s->revocations[i];
        name_text id = "";
        if (v.kind < REVOKED_CHAIN || (!r->changes->compacts && was_listed(r->changes, last, &v))) {
            s->revocations[kept++] = v;
            continue;
        }
        revoked_hash_id(v.kind, v.hash, id);
        buf_put(&r->hash_ids, BYTES_OF(id));
    }
    s->revocation_count = kept;
}

static bool lifts_any_removal(const struct renew_changes *c, const struct document *last)
{
    for (size_t i = 0; i < c->lifted_count; i++)
        if (revoked_check_policy(last, bytes_str(c->lifted[i].policy)) != 0)
            return true;
    return false;
}

static void add_removed_policies(struct revoking *r)
{
    for (size_t i = 0; i < r->changes->removed_policy_count; i++) {
        name_text id;
        revoked_policy_id(bytes_str(r->changes->removed_policies[i]), id);
        buf_put(&r->hash_ids, BYTES_OF(id));
    }
}

static int revoke_all(struct revoking *r, const struct document *last, struct document *d, struct err *err)
{
    const struct renew_changes *c = r->changes;
    const bool drops_devices = c->compacts || c->lift_revocations || c->lifted_device_count > 0 ||
                               c->dropped_devices != NULL || lifts_any_removal(c, last);
    const struct revoked_drops drops = {drops_devices ? drops_device : NULL, drops_withdrawal, r, .moves = c->compacts};
    struct bytes rows = c->revoke_rows;
    struct device one;

    if (c->compacts)
        TRY(check_compacting(r, err));
    if (c->compacts || (c->revoke_device_count > 0 && !c->are_devices_checked) || rows.len > 0)
        TRY(devices_index(r->inventory, NULL, &r->ids, err));

    take_out_hashes(r, last, &d->status);
    add_removed_policies(r);
    if (!buf_ok(&r->hash_ids))
        return err_nomem(err);

    /* Start from the lists of the last status, and add those of the merged ones. */
    TRY(next_revocations_init(&r->next, last, drops_devices || c->lifted_withdrawal_count > 0 ? &drops : NULL,
                              &d->status, err));
    for (size_t at = 0; at < r->hash_ids.len; at += sizeof(name_text))
        TRY(next_revocations_device(&r->next, (const char *)r->hash_ids.p + at));
    for (size_t i = 0; i < c->merged_count; i++)
        if (is_other(c->merged[i], last))
            TRY(merge_lists(r, c->merged[i], err));

    /* Add what this status revokes or withdraws. */
    for (size_t i = 0; i < c->withdrawal_count; i++)
        TRY(withdraw(r, &c->withdrawals[i]));
    for (size_t i = 0; i < c->revoke_device_count; i++)
        TRY(revoke_device(r, c->revoke_devices[i]));
    for (size_t i = 0; i < c->revoke_member_count; i++)
        TRY(next_revocations_device(&r->next, c->revoke_members[i]));
    for (const struct part_row *row; (row = part_row_next(PART_DEVICES, &rows)) != NULL;) {
        device_unpack(row, &one);
        TRY(revoke_device(r, one.id));
    }
    if (c->withdraw_older)
        TRY(envelope_index_each_of(r->f->documents, has_older, withdraw_older, r, err));

    TRY(next_revocations_parts(&r->next, &d->parts));
    if (c->lifted_withdrawal_count > 0 && r->lifted_count == 0)
        return err_set(err, ERR_NOT_FOUND, "the status has no withdrawal of '%s'", c->lifted_withdrawals[0]);
    return 0;
}

static int add_revoked(const struct filling *f, const struct renew_changes *changes, const struct document *last,
                       struct document *d, struct err *err)
{
    struct revoking r = {.f = f, .changes = changes, .ids = {.column = DEVICE_ID}};
    r.inventory = shelf_inventory(f->shelf);
    buf_init(&r.hash_ids, (size_t)2 * STATUS_LISTED_MAX * sizeof(name_text));
    int rc = revoke_all(&r, last, d, err);
    buf_done(&r.hash_ids);
    next_revocations_done(&r.next);
    row_set_done(&r.ids);
    return rc;
}

/* ---- the whole status */

bool renew_stops_something(const struct renew_changes *c)
{
    return c->halt_network || c->withdraw_older || c->revoke_rows.len > 0 || c->withdrawal_count > 0 ||
           c->revoke_node_count + c->revoke_device_count + c->revoke_hash_count + c->revoke_member_count > 0 ||
           c->halt_node_count + c->halt_policy_count + c->removed_policy_count > 0;
}

static bool cannot_wait(const struct renew_changes *c)
{
    return c->is_renewal || renew_stops_something(c);
}

/* A policy too many must not keep a revocation from being signed. Those that the last status names come first. */
static void add_documents(struct filling *f, const struct document *last, const struct renew_changes *c)
{
    shelf_each(f->shelf, add_document, f);
    if (last == NULL || !cannot_wait(c))
        return;

    size_t count = last->status.document_count, kept = 0;
    for (size_t i = 0; i < f->status->document_count; i++) {
        const struct status_entry e = f->status->documents[i];
        bool is_new = find_entry(&last->status, &e) == NULL;
        if (is_new)
            count++;
        if (!is_new || count <= ENTRIES_MAX)
            f->status->documents[kept++] = e;
        else
            (void)fprintf(stderr, "enfilade: held back: policy %s, because the network has too many\n", e.name);
    }

    f->status->document_count = kept;
    f->full = false; /* keep_named adds what is missing of the last status */
}

/* The last halt is kept for the whole network. */
static int check_room(const struct status *s, const struct status *last, bool has_too_many_policies, struct err *err)
{
    bool halts_network = false;
    for (size_t i = 0; i < s->halt_count; i++)
        halts_network = halts_network || s->halts[i].network;

    if (has_too_many_policies)
        return err_set(err, ERR_FULL, "too many policies; halt one and remove its document");
    if (s->halt_count > last->halt_count && s->halt_count - halts_network >= HALTS_MAX)
        return err_set(err, ERR_FULL,
                       "the status has no room for more halts: revoke the node, or halt the network (`enfilade halt "
                       "network`, or --halt-network)");
    if (s->revocation_count > STATUS_LISTED_MAX)
        return err_set(
            err, ERR_FULL,
            "the text of the status has no room for more than %d revocations: add --compact, or halt the node",
            STATUS_LISTED_MAX);
    return 0;
}

/* A reset of the clock arrives as a baseline that is ahead of the last status. */
static uint64_t clock_resets_after(const struct shelf *s, const struct document *last)
{
    const struct document *baseline = shelf_baseline(s, DOCUMENT_STATUS);
    if (last == NULL)
        return 0;
    return (baseline != NULL && baseline->version > last->version ? baseline : last)->status.clock_resets;
}

/* Only the root role may state less than the last status. It does when it undoes what a thief of the status key has
 * signed. */
static unsigned next_level(const struct shelf *s, const struct renew_changes *c)
{
    uint64_t level = status_level_under(&shelf_root(s)->root);
    if (c->lift_revocations)
        return (unsigned)level;

    level = max_u64(level, shelf_written_level(s));
    for (size_t i = 0; i < c->merged_count; i++)
        if (is_of_current_key(s, c->merged[i]))
            level = max_u64(level, c->merged[i]->status.written_level);
    return (unsigned)level;
}

bool renew_is_behind(const struct shelf *s, const struct document *status)
{
    return status->status.written_level < status_level_under(&shelf_root(s)->root);
}

/* Fills the lists of the next status `d`. `last` may be NULL. */
static int fill_status(const struct loader *l, const struct renew_changes *c, const struct document *last,
                       struct document *d, struct err *err)
{
    static const struct status none;
    const struct status *before = last != NULL ? &last->status : &none;
    struct filling f = {.documents = l, .shelf = l->shelf, .changes = c, .status = &d->status};
    make_room(&d->status, &d->memory, last != NULL ? before : NULL, c);

    d->status.written_level = next_level(l->shelf, c);
    add_documents(&f, last, c);
    TRY(check_names(&f, before, c, err));
    apply(&d->status, c);
    d->status.clock_resets = clock_resets_after(l->shelf, last);

    /* When the root role lifts all revocations, it also drops the documents that only a stolen key has made up. */
    const bool keeps_named = !c->lift_revocations || l->remote == NULL;
    const bool has_new_key = l->remote != NULL && shelf_status(l->shelf) == NULL;
    if (last != NULL && keeps_named)
        TRY(keep_named(&f, last, d, has_new_key, err));

    /* Take over what diverged statuses revoke or halt, and only then lift, so that merging cannot undo a lift. */
    for (size_t i = 0; i < c->merged_count; i++)
        TRY(merge_status(&d->status, &c->merged[i]->status, c, err));
    for (size_t i = 0; i < c->lifted_count; i++)
        lift(&d->status, &c->lifted[i]);
    for (size_t i = 0; i < c->lifted_node_count; i++)
        lift_node(&d->status, c->lifted_nodes[i]);

    if (last != NULL) {
        const struct hold_back_options options = {c->allows_outage, c->is_roster_checked, c->is_approved, c->approval,
                                                  c->is_emergency};
        hold_back(l, &options, last, d);
    }

    /* What some node already uses cannot be held back. */
    for (size_t i = 0; i < c->merged_count; i++)
        if (keeps_named && is_other(c->merged[i], last) && is_of_current_key(l->shelf, c->merged[i]))
            TRY(keep_named(&f, c->merged[i], d, true, err));

    drop_halts_of_removed(&f);
    TRY(add_revoked(&f, c, last, d, err));
    return check_room(&d->status, before, f.full, err);
}

static void list_lifts(const struct shelf *s, const struct renew_changes *c, const struct document *last,
                       const struct document *next)
{
    lift_report_print(s, last, next);
    for (size_t i = 0; i < c->merged_count; i++)
        if (is_other(c->merged[i], last))
            lift_report_print(s, c->merged[i], next);
}

int renew_status(const struct loader *l, const struct renew_changes *changes, uint64_t now_ms, uint64_t span_ms,
                 struct buf *ret_text, struct err *err)
{
    const struct shelf *s = l->shelf;
    const struct document *old = changes->first ? NULL : shelf_status(s);
    const struct document *last = changes->first ? NULL : shelf_last_status(s);
    const struct document *root = shelf_root(s);
    struct document d = {.type = DOCUMENT_STATUS,
                         .version = old != NULL ? old->version + 1 : 1,
                         .issued_ms = now_ms / 1000 * 1000,
                         .expires_ms = (now_ms + span_ms) / 1000 * 1000};
    if (changes->version != 0)
        d.version = changes->version;

    if (root == NULL)
        return err_set(err, ERR_DOCUMENTS, "there is no root document");
    memcpy(d.network, root->network, sizeof(d.network));

    int rc = fill_status(l, changes, last, &d, err);
    if (rc == 0)
        rc = document_write(&d, ret_text, err);
    if (rc == 0)
        active_versions_save(l, &d);
    if (rc == 0 && changes->lists_lifts)
        list_lifts(s, changes, last, &d);

    shelf_preload_parts(s, d.parts);
    parts_unref(d.parts);
    arena_done(&d.memory);
    return rc;
}
