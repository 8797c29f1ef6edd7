/* rule_documents: finds the signed documents behind the hashes in the logs. */
#include "common/base/cleanup.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/change/change_pending.h"
#include "orchestrator/admin/ledger/node_access.h"
#include "orchestrator/admin/ledger/walk_history.h"
#include <stdlib.h>

#define WANTS_MAX 48u    /* in one GetDocuments */
#define ROW_WANTS_MAX 3u /* the nodes may disagree on whether it is a root, a roster or a policy */
#define COPIES_WANTED 2u /* a hash does not cover the signatures, so one node could leave some out */

struct rule_change *rule_documents_append(struct rule_changes *r)
{
    r->is_cut |= r->count == RULE_CHANGES_MAX;
    if (r->count == RULE_CHANGES_MAX)
        return NULL;

    if ((r->count & (r->count - 1)) == 0)
        r->at = alloc_resize(r->at, 2 * r->count + 1, sizeof(*r->at));
    r->at[r->count] = (struct rule_change){.document = NULL};
    return &r->at[r->count++];
}

/* ---- what is known without fetching it */

static struct document *find_known(const struct history *h, const uint8_t hash[HASH_LEN])
{
    for (size_t i = 0; i < h->rosters.count; i++)
        if (hash_equal(h->rosters.at[i]->hash, hash))
            return h->rosters.at[i];
    for (size_t i = 0; i < h->inventory_count; i++)
        if (hash_equal(h->inventories[i]->hash, hash))
            return h->inventories[i];

    struct document *d = shelf_find_hash(h->shelf->shelf, DOCUMENT_ROOT, hash);
    if (d == NULL && h->first_roots != NULL)
        d = shelf_find_hash(h->first_roots, DOCUMENT_ROOT, hash);
    return d != NULL ? d : shelf_find_hash(h->shelf->shelf, DOCUMENT_POLICY, hash);
}

static int by_hash(const void *a, const void *b)
{
    return memcmp(((const struct status_entry *)a)->hash, ((const struct status_entry *)b)->hash, HASH_LEN);
}

static void add_policies(struct rule_changes *r, const struct msg_status *s)
{
    r->policies = alloc_resize(r->policies, r->policy_count + s->documents.count + 1, sizeof(*r->policies));
    for (const struct msg_document_version *v = s->documents.at; v < s->documents.at + s->documents.count; v++) {
        if (document_type_from(v->type) != DOCUMENT_POLICY || v->hash.len != HASH_LEN)
            continue;

        struct status_entry *e = &r->policies[r->policy_count++];
        *e = (struct status_entry){DOCUMENT_POLICY, .version = v->version};
        WORDS_COPY_BYTES(e->name, v->name);
        memcpy(e->hash, v->hash.p, HASH_LEN);
    }
}

/* A lazy history has asked for the nodes' lists without their policies. */
static void list_policies(struct walk_history *c)
{
    struct rule_changes *r = &c->rules;
    const struct client_config *config = c->shelf->config;
    if (r->policies != NULL)
        return;

    r->policies = alloc_zeroed(1, sizeof(*r->policies));
    for (size_t i = 0; i < config->node_count; i++) {
        const struct message question = {MESSAGE_STATUS_GET, .status_get.without_secrets = 1};
        const struct message *known = c->history.nodes[i].status;
        CLEANUP_POINTER(message_free) struct message *m = NULL;
        if (known != NULL && !c->history.is_lazy)
            add_policies(r, &known->status);
        else if (known != NULL && node_access_ask(&config->nodes[i], &question, MESSAGE_STATUS, &m, NULL) == 0)
            add_policies(r, &m->status);
    }
    qsort(r->policies, r->policy_count, sizeof(*r->policies), by_hash);
}

enum document_type rule_documents_type_of(struct walk_history *c, const uint8_t hash[HASH_LEN])
{
    const struct document *known = find_known(&c->history, hash);
    if (known != NULL)
        return known->type;

    struct status_entry wanted;
    memcpy(wanted.hash, hash, HASH_LEN);
    list_policies(c);
    const bool is_listed = bsearch(&wanted, c->rules.policies, c->rules.policy_count, sizeof(wanted), by_hash) != NULL;
    return is_listed ? DOCUMENT_POLICY : DOCUMENT_NONE;
}

/* ---- fetching */

static void add_signers(const struct history *h, struct rule_change *row, struct bytes note)
{
    key_names_add_signers(h->shelf->shelf, row->document, note, &row->signers);
    if (h->first_roots != NULL && shelf_root(h->first_roots) != NULL)
        key_names_add_signers(h->first_roots, row->document, note, &row->signers);
}

static void take_note(const struct history *h, struct rule_change *row, struct bytes note)
{
    const bool is_known = row->document != NULL && bytes_equal(note, row->document->note);
    if (row->document == NULL && history_verify(h, note, "", &row->document, NULL) != 0)
        return;

    row->copy_count++;
    if (!is_known)
        add_signers(h, row, note);
}

struct asking {
    struct msg_document_want wants[WANTS_MAX + ROW_WANTS_MAX];
    struct rule_change *rows[WANTS_MAX + ROW_WANTS_MAX]; /* for each want; NULL once it is answered */
    size_t count;
};

static void ask(const struct history *h, const struct client_node *node, struct asking *a)
{
    CLEANUP_POINTER(message_free)
    struct message *m = a->count > 0 ? node_access_documents(node, a->wants, a->count) : NULL;
    for (size_t i = 0; m != NULL && i < m->documents.notes.count; i++) {
        const struct bytes note = m->documents.notes.at[i].text;
        struct rule_change *row = NULL;
        uint8_t hash[HASH_LEN];
        if (note_hash(note, hash, NULL) != 0)
            continue;

        for (size_t k = 0; k < a->count; k++) {
            if (a->rows[k] != NULL && hash_equal(a->rows[k]->is.hash, hash)) {
                row = a->rows[k];
                a->rows[k] = NULL;
            }
        }
        if (row != NULL)
            take_note(h, row, note);
    }
    a->count = 0;
}

static bool may_be(const struct rule_change *row, enum document_type type)
{
    if (row->document != NULL)
        return row->document->type == type;

    for (const struct rule_statement *s = row->statements; s != NULL; s = s->next)
        if (s->says.type == type)
            return true;
    return row->is.type == type;
}

static void fetch_at(struct walk_history *c, const struct client_node *node, size_t first)
{
    static const enum document_type kept[ROW_WANTS_MAX] = {DOCUMENT_ROOT, DOCUMENT_ROSTER, DOCUMENT_POLICY};
    struct asking a = {.count = 0};
    for (struct rule_change *row = c->rules.at + first; row < c->rules.at + c->rules.count; row++) {
        for (size_t i = 0; i < ROW_WANTS_MAX && row->copy_count < COPIES_WANTED; i++) {
            if (!may_be(row, kept[i]))
                continue;
            a.rows[a.count] = row;
            a.wants[a.count++] =
                (struct msg_document_want){bytes_str(document_type_name(kept[i])), .hash = BYTES_OF(row->is.hash)};
        }
        if (a.count >= WANTS_MAX)
            ask(&c->history, node, &a);
    }
    ask(&c->history, node, &a);
}

static void fetch_rows(struct walk_history *c, size_t first)
{
    if (first == c->rules.count)
        return;

    for (struct rule_change *row = c->rules.at + first; row < c->rules.at + c->rules.count; row++) {
        struct document *known = find_known(&c->history, row->is.hash);
        if (known == NULL)
            continue;
        row->document = document_ref(known);
        add_signers(&c->history, row, known->note);
    }

    for (size_t i = 0; i < c->shelf->config->node_count; i++)
        if (c->history.nodes[i].status != NULL)
            fetch_at(c, &c->shelf->config->nodes[i], first);
}

/* ---- replaced inventories, which the nodes keep only within the changes of the last weeks */

static bool is_unsigned_inventory(const struct rule_change *row)
{
    return row->signers.count == 0 && may_be(row, DOCUMENT_INVENTORY);
}

static void take_change(const struct shelf *s, const struct pending_change *p, struct rule_change *row)
{
    for (size_t i = 0; i < p->change->document_count; i++) {
        struct document *d = p->change->documents[i].next;
        if (d->type != DOCUMENT_INVENTORY || !hash_equal(d->hash, row->is.hash))
            continue;

        key_names_add_change(s, &p->signatures, &row->signers);
        if (row->document == NULL && row->signers.count > 0)
            row->document = document_ref(d);
    }
}

static void search_changes(struct walk_history *c)
{
    CLEANUP(change_pending_done) struct change_pending list = {.count = 0};
    struct remote *remote = c->shelf->remote;
    bool is_read = false;
    for (size_t i = 0; remote != NULL && i < c->rules.count; i++) {
        if (!is_unsigned_inventory(&c->rules.at[i]))
            continue;
        if (!is_read)
            (void)!change_pending_read_all(remote, remote->shelf, &list, &(struct err){0});
        is_read = true;

        for (size_t k = 0; k < list.count; k++)
            if (list.at[k].progress.state == CHANGE_APPLYING || list.at[k].progress.state == CHANGE_APPLIED)
                take_change(c->shelf->shelf, &list.at[k], &c->rules.at[i]);
    }
}

/* ---- earlier versions */

bool rule_documents_need_later(const struct walk_history *c)
{
    return c->rules.are_wanted && c->filter.since_ms > 0 && c->changes.held_count > 0;
}

bool rule_documents_is_used(const struct walk_history *c, const char *policy)
{
    for (size_t i = 0; i < c->changes.held_count; i++)
        for (size_t k = 0; k < c->changes.held[i].count; k++)
            if (str_equal(c->changes.held[i].envelopes[k]->envelope.policy_name, policy))
                return true;
    return false;
}

static bool is_needed(const struct walk_history *c, const struct status_entry *e)
{
    bool precedes = false;
    for (size_t i = 0; i < c->rules.count; i++) {
        const struct rule_change *row = &c->rules.at[i];
        const struct document *d = row->entry_count > 0 ? row->document : NULL;
        if (hash_equal(row->is.hash, e->hash))
            return false;
        precedes |=
            d != NULL && d->type == DOCUMENT_POLICY && d->version == e->version + 1 && str_equal(d->name, e->name);
    }
    return precedes || (c->filter.since_ms > 0 && rule_documents_is_used(c, e->name));
}

void rule_documents_fetch(struct walk_history *c)
{
    struct rule_changes *r = &c->rules;
    const size_t logged_count = r->count;
    fetch_rows(c, 0);
    search_changes(c);

    bool needs_policies = rule_documents_need_later(c);
    for (size_t i = 0; i < r->count; i++)
        needs_policies |= may_be(&r->at[i], DOCUMENT_POLICY);
    if (needs_policies)
        list_policies(c);

    for (size_t i = 0; needs_policies && i < r->policy_count; i++) {
        struct rule_change *row = is_needed(c, &r->policies[i]) ? rule_documents_append(r) : NULL;
        if (row != NULL)
            row->is = r->policies[i];
    }
    fetch_rows(c, logged_count);
}

struct before_search {
    const struct document *next, *found;
};

static void keep_if_closer(void *arg, struct document *d)
{
    struct before_search *s = arg;
    const bool is_earlier =
        d->type == s->next->type && d->version < s->next->version && str_equal(d->name, s->next->name);
    if (is_earlier && (s->found == NULL || d->version > s->found->version))
        s->found = d;
}

const struct document *rule_documents_before(const struct walk_history *c, const struct document *d)
{
    struct before_search s = {d, NULL};
    for (size_t i = 0; i < c->rules.count; i++)
        if (c->rules.at[i].document != NULL)
            keep_if_closer(&s, c->rules.at[i].document);
    history_each_document(&c->history, keep_if_closer, &s);
    return s.found;
}
