/* history: asks each node which documents it has, and fetches those that are not known here. */
#include "orchestrator/admin/ledger/history.h"
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include "common/dial/root_pages.h"
#include "common/documents/folder.h"
#include "common/documents/parts.h"
#include "common/documents/shelf_roots.h"
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/ledger/node_access.h"
#include "orchestrator/client/remote/remote_config.h"
#include "proto/status_get.h"
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define WANTS_MAX 64u /* in one GetDocuments */
#define ROSTERS_MAX 4096u

typedef void (*take_note)(struct history *h, struct bytes note, const char *source);

/* ---- verifying */

/* Returns NULL unless a root on the shelf verifies it as a document of this type. */
static struct document *open_any(const struct history *h, struct bytes note, enum document_type type)
{
    struct document *d = NULL;
    if (!loader_has_type(note, type) || loader_verify(h->shelf, note, "", &d, NULL) != 0)
        return NULL;
    return d;
}

static bool has_hash(struct document *const *all, size_t count, struct bytes hash)
{
    for (size_t i = 0; i < count; i++)
        if (bytes_equal(BYTES_OF(all[i]->hash), hash))
            return true;
    return false;
}

static bool has_note(struct document *const *all, size_t count, struct bytes note)
{
    uint8_t hash[HASH_LEN];
    return note_hash(note, hash, NULL) == 0 && has_hash(all, count, BYTES_OF(hash));
}

static void take_on_shelf(struct history *h, struct bytes note, const char *source)
{
    enum shelf_outcome outcome;
    const struct document *held = NULL;
    (void)!shelf_restore(h->shelf->shelf, note, source, &outcome, &held, NULL);
}

static void take_root(struct history *h, struct bytes note, const char *source)
{
    enum shelf_outcome outcome;
    const struct document *held = NULL;
    (void)!shelf_restore(h->filling, note, source, &outcome, &held, NULL);
}

int history_verify(const struct history *h, struct bytes note, const char *source, struct document **ret,
                   struct err *err)
{
    const struct loader first = {.shelf = h->first_roots};
    if (first.shelf != NULL && loader_verify(&first, note, source, ret, NULL) == 0)
        return 0;
    return loader_verify(h->shelf, note, source, ret, err);
}

static int add_roster(struct history *h, struct bytes note, const char *source, struct err *err)
{
    struct rosters *r = &h->rosters;
    CLEANUP_POINTER(document_unref) struct document *d = NULL;
    TRY(history_verify(h, note, source, &d, err));

    if (has_hash(r->at, r->count, BYTES_OF(d->hash)))
        return 0;

    r->at = alloc_resize((void *)r->at, r->count + 1, sizeof(struct document *));
    r->at[r->count++] = document_ref(d);
    return 0;
}

static void take_roster(struct history *h, struct bytes note, const char *source)
{
    const struct rosters *r = &h->rosters;
    if (r->count < ROSTERS_MAX && loader_has_type(note, DOCUMENT_ROSTER) && !has_note(r->at, r->count, note))
        (void)add_roster(h, note, source, NULL);
}

/* The current roster and those in the local directories. One that no root verifies was altered, which is an error. */
static int add_stored_rosters(struct history *h, struct err *err)
{
    const struct document *current = shelf_roster(h->shelf->shelf);
    if (current != NULL)
        TRY(add_roster(h, current->note, "roster", err));

    CLEANUP(folder_done) struct folder files = {0};
    TRY(loader_list(h->shelf, DOCUMENT_ROSTER, &files, err));
    for (size_t i = 0; i < files.count; i++)
        if (files.at[i]->claim.type == DOCUMENT_ROSTER)
            TRY(add_roster(h, buf_view(&files.at[i]->note), files.at[i]->path, err));
    return 0;
}

static bool is_earlier(const struct document *a, const struct document *b)
{
    if (a->status.clock_resets != b->status.clock_resets)
        return a->status.clock_resets < b->status.clock_resets;
    return a->issued_ms < b->issued_ms;
}

/* The status is kept off the shelf, which would refuse it if an earlier one had been missed. */
static void take_status(struct history *h, struct bytes note, [[maybe_unused]] const char *source)
{
    CLEANUP_POINTER(document_unref) struct document *d = open_any(h, note, DOCUMENT_STATUS);
    if (d == NULL || (h->status != NULL && is_earlier(d, h->status)))
        return;

    document_unref(h->status);
    h->status = document_ref(d);
}

static void take_inventory(struct history *h, struct bytes note, [[maybe_unused]] const char *source)
{
    if (h->inventory_count == HISTORY_INVENTORIES_MAX || has_note(h->inventories, h->inventory_count, note))
        return;

    struct document *d = open_any(h, note, DOCUMENT_INVENTORY);
    if (d == NULL)
        return;

    if (d->parts != NULL && h->shelf->config->documents != NULL)
        parts_dirs_add(&d->parts->folders, bytes_str(h->shelf->config->documents));
    h->inventories[h->inventory_count++] = d;
}

/* The part belongs to the inventory that was added last. */
static void take_part(struct history *h, struct bytes text, const char *source)
{
    (void)!parts_add(h->inventories[h->inventory_count - 1]->parts, text, source, NULL);
}

/* ---- asking one node */

static void fetch(struct history *h, size_t node, struct msg_document_want *wants, size_t count, take_note take)
{
    const struct client_node *n = &h->shelf->config->nodes[node];
    if (count == 0 || h->nodes[node].held == NULL)
        return;

    CLEANUP_POINTER(message_free) struct message *answer = node_access_documents(n, wants, count);
    for (size_t i = 0; answer != NULL && i < answer->documents.notes.count; i++)
        take(h, answer->documents.notes.at[i].text, n->node);
}

static void fetch_newest(struct history *h, size_t node, enum document_type type, take_note take)
{
    struct msg_document_want want = {.type = bytes_str(document_type_name(type))};
    fetch(h, node, &want, 1, take);
}

/* `take` puts roots on `shelf`. It stops at the first page that brings no newer one. */
static void fetch_roots(struct history *h, size_t node, const struct shelf *shelf, take_note take)
{
    name_text asked = "", next;
    for (root_pages_name(shelf, next); strcmp(asked, next) != 0; root_pages_name(shelf, next)) {
        memcpy(asked, next, sizeof(asked));
        fetch(h, node, &(struct msg_document_want){.type = bytes_str("root"), .name = bytes_str(asked)}, 1, take);
    }
}

/* Fetches the chain of roots that begins with this one. The caller frees *ret. */
static int fetch_chain(struct history *h, const uint8_t hash[HASH_LEN], struct shelf **ret, struct err *err)
{
    struct msg_document_want first = {.type = bytes_str("root"), .hash = BYTES(hash, HASH_LEN)};
    if (shelf_new(SHELF_COMMAND, h->shelf->config->network, hash, ret) != 0)
        return err_nomem(err);

    h->filling = *ret;
    for (size_t i = 0; i < h->shelf->config->node_count; i++) {
        fetch(h, i, &first, 1, take_root);
        fetch_roots(h, i, *ret, take_root);
    }
    h->filling = NULL;
    return 0;
}

bool history_continues_root(struct history *h, const uint8_t hash[HASH_LEN])
{
    const struct shelf *own = h->shelf->shelf;
    struct shelf *chain = NULL;
    if (shelf_find_hash(own, DOCUMENT_ROOT, hash) != NULL)
        return true;

    bool continues =
        fetch_chain(h, hash, &chain, NULL) == 0 && shelf_find_hash(chain, DOCUMENT_ROOT, shelf_root(own)->hash) != NULL;
    shelf_free(chain);
    return continues;
}

static int fetch_first_roots(struct history *h, struct err *err)
{
    const struct remote *remote = h->shelf->remote;
    uint8_t hash[HASH_LEN];
    if (remote == NULL || !remote_config_first_root(remote->config_path, hash))
        return 0;
    return fetch_chain(h, hash, &h->first_roots, err);
}

static void fetch_past_rosters(struct history *h, size_t node)
{
    const struct client_node *n = &h->shelf->config->nodes[node];
    struct message question = {.type = MESSAGE_HISTORY_GET};
    struct message *page = h->nodes[node].held;
    while (page != NULL) {
        size_t count = page->history.rosters.count;
        for (size_t i = 0; i < count; i++)
            take_roster(h, page->history.rosters.at[i].text, n->node);
        if (page != h->nodes[node].held)
            message_free(page);

        question.history_get.skip += count;
        if (count == 0 || question.history_get.skip >= ROSTERS_MAX)
            return;
        if (node_access_ask(n, &question, MESSAGE_HISTORY, &page, NULL) != 0)
            return;
    }
}

static bool is_on_shelf(const struct history *h, const struct msg_document_version *v)
{
    return v->hash.len == HASH_LEN && shelf_find_hash(h->shelf->shelf, document_type_from(v->type), v->hash.p) != NULL;
}

/* The last one of this type that the node lists, or NULL. */
static const struct msg_document_version *listed(const struct history *h, size_t node, enum document_type type)
{
    const struct message *m = h->nodes[node].status;
    for (size_t i = m != NULL ? m->status.documents.count : 0; i-- > 0;)
        if (document_type_from(m->status.documents.at[i].type) == type)
            return &m->status.documents.at[i];
    return NULL;
}

static void note_newer(const struct history *h, size_t node, const struct msg_document_version *v, struct err *ret)
{
    (void)err_set(ret, ERR_UNAVAILABLE,
                  "%s has %.*s version %" PRIu64 ", which %s: copy the current documents into the documents directory",
                  h->shelf->config->nodes[node].node, PRINTF_BYTES(v->type), v->version,
                  h->nodes[node].held == NULL ? "that node has not sent" : "could not be verified here");
}

/* ---- rosters */

static int by_issue(const void *a, const void *b)
{
    const struct document *x = *(struct document *const *)a, *y = *(struct document *const *)b;
    if (x->issued_ms != y->issued_ms)
        return x->issued_ms < y->issued_ms ? -1 : 1;
    return x->version < y->version ? -1 : x->version > y->version;
}

static void check_roster(struct history *h, size_t node)
{
    const struct msg_document_version *root = listed(h, node, DOCUMENT_ROOT);
    const struct msg_document_version *roster = listed(h, node, DOCUMENT_ROSTER);
    if (roster == NULL || has_hash(h->rosters.at, h->rosters.count, roster->hash))
        return;

    bool may_be_newer = h->roster == NULL || roster->version >= h->roster->version;
    bool has_unknown_root = root != NULL && !is_on_shelf(h, root);
    if (may_be_newer || has_unknown_root)
        note_newer(h, node, roster, &h->newer_roster);
}

static struct message *ask_status(const struct history *h, size_t node)
{
    const struct message question = {.type = MESSAGE_STATUS_GET,
                                     .status_get.without_secrets = h->is_lazy ? STATUS_WITHOUT_POLICIES : 0};
    struct message *answer = NULL;
    return node_access_ask(&h->shelf->config->nodes[node], &question, MESSAGE_STATUS, &answer, NULL) == 0 ? answer
                                                                                                          : NULL;
}

static bool may_have_other(const struct history *h, size_t node, enum document_type type)
{
    const struct msg_document_version *v = listed(h, node, type);
    return !h->is_lazy || v == NULL || !is_on_shelf(h, v);
}

/* A node that does not answer the first request is skipped from then on, because each attempt may take seconds. */
static void query_node(struct history *h, size_t node)
{
    const struct client_node *asked = &h->shelf->config->nodes[node];
    struct history_node *n = &h->nodes[node];
    n->status = ask_status(h, node);
    if (n->status != NULL)
        n->held = node_access_get(asked, MESSAGE_HISTORY_GET, MESSAGE_HISTORY, NULL);
    if (may_have_other(h, node, DOCUMENT_ROOT))
        fetch_roots(h, node, h->shelf->shelf, take_on_shelf);
}

static int load(struct loader *shelf, bool is_lazy, struct history *ret, struct err *err)
{
    const size_t node_count = shelf->config->node_count;
    struct history *h = ret;
    *h = (struct history){.shelf = shelf, .is_lazy = is_lazy, .nodes = alloc_zeroed(node_count + 1, sizeof(*h->nodes))};

    if (shelf_last_status(shelf->shelf) != NULL)
        take_status(h, shelf_last_status(shelf->shelf)->note, "");
    for (size_t i = 0; i < node_count; i++)
        query_node(h, i);

    TRY(fetch_first_roots(h, err));
    TRY(add_stored_rosters(h, err));
    for (size_t i = 0; i < node_count; i++) {
        fetch_newest(h, i, DOCUMENT_ROSTER, take_roster);
        if (may_have_other(h, i, DOCUMENT_STATUS))
            fetch_newest(h, i, DOCUMENT_STATUS, take_status);
        fetch_past_rosters(h, i);
    }

    if (h->rosters.count > 1)
        qsort((void *)h->rosters.at, h->rosters.count, sizeof(struct document *), by_issue);
    for (size_t i = h->rosters.count; i-- > 0;)
        take_on_shelf(h, h->rosters.at[i]->note, "roster"); /* the shelf decides which one is current */
    h->roster = shelf_roster(shelf->shelf);

    for (size_t i = 0; i < node_count; i++)
        check_roster(h, i);
    if (h->roster == NULL)
        return err_set(err, ERR_DOCUMENTS, "no roster was found among the documents; it is needed for the log keys");
    return 0;
}

int history_load(struct loader *shelf, struct history *ret, struct err *err)
{
    return load(shelf, false, ret, err);
}

static bool has_log(const struct document *roster, const char *node)
{
    const struct roster_node *n = roster_find(roster, bytes_str(node));
    return n != NULL && (n->roles & NODE_HSM) != 0;
}

const struct document *history_roster_of(const struct history *h, const char *node)
{
    if (has_log(h->roster, node))
        return h->roster;
    for (size_t i = h->rosters.count; i-- > 0;)
        if (has_log(h->rosters.at[i], node))
            return h->rosters.at[i];
    return NULL;
}

/* ---- names */

static void fetch_parts(struct history *h, size_t node, const struct parts *parts)
{
    if (parts == NULL)
        return;

    for (size_t before = SIZE_MAX; before != parts->count + parts->held;) {
        const uint8_t *hashes[WANTS_MAX];
        struct msg_document_want wants[WANTS_MAX];
        size_t count = parts_missing(parts, hashes, WANTS_MAX);
        for (size_t i = 0; i < count; i++)
            wants[i] = (struct msg_document_want){bytes_str(document_type_name(DOCUMENT_INVENTORY)),
                                                  bytes_str(PARTS_WANT), BYTES(hashes[i], HASH_LEN)};

        before = parts->count + parts->held;
        fetch(h, node, wants, count, take_part);
    }
}

static void fetch_inventory(struct history *h, size_t node)
{
    const struct msg_document_version *v = listed(h, node, DOCUMENT_INVENTORY);
    const size_t before = h->inventory_count;
    if (v == NULL || has_hash(h->inventories, h->inventory_count, v->hash))
        return;

    fetch_newest(h, node, DOCUMENT_INVENTORY, take_inventory);
    if (h->inventory_count > before)
        fetch_parts(h, node, h->inventories[h->inventory_count - 1]->parts);
}

/* The node lists policies before the envelopes that depend on them. */
static void fetch_secrets(struct history *h, size_t node)
{
    const struct message *m = h->nodes[node].status;
    struct msg_document_want wants[WANTS_MAX];
    size_t count = 0;
    for (size_t i = 0; m != NULL && i < m->status.documents.count; i++) {
        const struct msg_document_version *v = &m->status.documents.at[i];
        enum document_type type = document_type_from(v->type);
        if ((type == DOCUMENT_POLICY || type == DOCUMENT_ENVELOPE) && !is_on_shelf(h, v))
            wants[count++] = (struct msg_document_want){.type = v->type, .hash = v->hash};
        if (count == WANTS_MAX) {
            fetch(h, node, wants, count, take_on_shelf);
            count = 0;
        }
    }
    fetch(h, node, wants, count, take_on_shelf);
}

/* Also reads expired and replaced inventories, because they name devices that have since been removed. */
static void read_inventories(struct history *h)
{
    CLEANUP(folder_done) struct folder folder = {0};
    struct document *held = shelf_inventory(h->shelf->shelf);
    if (held != NULL && h->inventory_count < HISTORY_INVENTORIES_MAX &&
        !has_hash(h->inventories, h->inventory_count, BYTES_OF(held->hash)))
        h->inventories[h->inventory_count++] = document_ref(held);

    if (loader_list(h->shelf, DOCUMENT_INVENTORY, &folder, NULL) == 0)
        for (size_t i = folder.count; i-- > 0;)
            take_inventory(h, buf_view(&folder.at[i]->note), folder.at[i]->path);
}

static void check_inventory(struct history *h, size_t node)
{
    const struct msg_document_version *v = listed(h, node, DOCUMENT_INVENTORY);
    if (v == NULL)
        return;

    for (size_t i = 0; i < h->inventory_count; i++)
        if (h->inventories[i]->version > v->version || bytes_equal(BYTES_OF(h->inventories[i]->hash), v->hash))
            return;
    note_newer(h, node, v, &h->newer_inventory);
}

int history_load_with_names(struct loader *shelf, bool is_lazy, struct history *ret, struct err *err)
{
    const bool can_be_lazy = shelf->remote != NULL && shelf_last_status(shelf->shelf) != NULL;
    TRY(load(shelf, is_lazy && can_be_lazy, ret, err));
    for (size_t i = 0; i < shelf->config->node_count; i++) {
        if (may_have_other(ret, i, DOCUMENT_INVENTORY))
            fetch_inventory(ret, i);
        fetch_secrets(ret, i);
    }

    read_inventories(ret);
    for (size_t i = 0; i < shelf->config->node_count; i++)
        check_inventory(ret, i);
    return 0;
}

struct bytes history_fetch_note(const struct history *h, const struct client_node *only, enum document_type type,
                                const uint8_t hash[HASH_LEN], struct message **ret_answer)
{
    const struct client_config *c = h->shelf->config;
    struct msg_document_want want = {.type = bytes_str(document_type_name(type)), .hash = BYTES(hash, HASH_LEN)};
    for (const struct client_node *n = c->nodes; n < c->nodes + c->node_count; n++) {
        struct message *m = only == NULL || n == only ? node_access_documents(n, &want, 1) : NULL;
        const struct bytes note =
            m != NULL && m->documents.notes.count > 0 ? m->documents.notes.at[0].text : BYTES_NONE;

        uint8_t found[HASH_LEN];
        if (note.len > 0 && note_hash(note, found, NULL) == 0 && hash_equal(found, hash)) {
            *ret_answer = m;
            return note;
        }
        message_free(m);
    }
    return BYTES_NONE;
}

/* A node may send the right text with false signatures, so the next is asked until the shelf takes it. */
static void fetch_policy(struct history *h, const uint8_t hash[HASH_LEN])
{
    const struct client_config *c = h->shelf->config;
    for (size_t i = 0; i < c->node_count && shelf_find_hash(h->shelf->shelf, DOCUMENT_POLICY, hash) == NULL; i++) {
        CLEANUP_POINTER(message_free) struct message *m = NULL;
        const struct bytes note = history_fetch_note(h, &c->nodes[i], DOCUMENT_POLICY, hash, &m);
        if (note.len > 0)
            take_on_shelf(h, note, c->nodes[i].node);
    }
}

void history_fetch_policy(struct history *h, const char *name, struct bytes hash)
{
    if (!h->is_lazy || h->status == NULL)
        return;

    for (size_t i = 0; i < h->status->status.document_count && i < sizeof(h->is_asked); i++) {
        const struct status_entry *e = &h->status->status.documents[i];
        const bool is_wanted = bytes_equal(hash, BYTES_OF(e->hash)) || str_equal(name, e->name);
        if (e->type != DOCUMENT_POLICY || !is_wanted || h->is_asked[i])
            continue;

        h->is_asked[i] = true;
        fetch_policy(h, e->hash);
    }
}

const struct document *history_past_policy(struct history *h, const uint8_t hash[HASH_LEN])
{
    for (size_t i = 0; i < h->past_policy_count; i++)
        if (hash_equal(h->past_policies[i].hash, hash))
            return h->past_policies[i].document;
    if (h->past_policy_count == HISTORY_PAST_POLICIES_MAX)
        return NULL;

    const struct client_config *c = h->shelf->config;
    struct past_policy *p = &h->past_policies[h->past_policy_count++];
    memcpy(p->hash, hash, HASH_LEN);
    for (size_t i = 0; i < c->node_count && p->document == NULL; i++) {
        CLEANUP_POINTER(message_free) struct message *m = NULL;
        const struct bytes note =
            h->nodes[i].status != NULL ? history_fetch_note(h, &c->nodes[i], DOCUMENT_POLICY, hash, &m) : BYTES_NONE;
        if (loader_has_type(note, DOCUMENT_POLICY))
            (void)!history_verify(h, note, "", &p->document, NULL);
    }
    return p->document;
}

/* An invitation pins the root of its time, and nothing proves which roots came before that one. Version 1 has only the
 * founding key, and no machine keeps it. */
const struct document *history_late_first_root(const struct history *h)
{
    const struct shelf *s = h->first_roots;
    const struct document *first = shelf_roots_at(s != NULL && shelf_root(s) != NULL ? s : h->shelf->shelf, 0);
    return first->version > 2 && !first->root.is_founding ? first : NULL;
}

void history_each_document(const struct history *h, void (*visit)(void *arg, struct document *d), void *arg)
{
    shelf_each(h->shelf->shelf, visit, arg);
    if (h->first_roots != NULL)
        shelf_each(h->first_roots, visit, arg);
    for (size_t i = 0; i < h->rosters.count; i++)
        visit(arg, h->rosters.at[i]);
}

void history_done(struct history *h)
{
    if (h->nodes != NULL) {
        for (size_t i = 0; i < h->shelf->config->node_count; i++) {
            message_free(h->nodes[i].status);
            message_free(h->nodes[i].held);
        }
    }
    for (size_t i = 0; i < h->inventory_count; i++)
        document_unref(h->inventories[i]);
    for (size_t i = 0; i < h->past_policy_count; i++)
        document_unref(h->past_policies[i].document);

    free(h->nodes);
    shelf_free(h->first_roots);
    document_unref(h->status);
    for (size_t i = 0; i < h->rosters.count; i++)
        document_unref(h->rosters.at[i]);
    free((void *)h->rosters.at);
    *h = (struct history){.shelf = NULL};
}
