/* signer_items: compares the nodes' lists of items. */
#include "orchestrator/admin/signer/signer_items.h"
#include "common/base/cleanup.h"
#include "common/base/log.h"
#include "common/documents/policy_owners.h"
#include "common/documents/revoked.h"
#include "common/documents/team.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/client/remote/remote_items.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define RESEND_MAX 32u /* items in one call */

bool signer_items_differ(const struct remote *r)
{
    const struct message *first = NULL;
    for (size_t i = 0; i < r->count; i++) {
        const struct message *view = r->nodes[i]->view;
        if (view != NULL && first != NULL && !bytes_equal(view->view.items_digest, first->view.items_digest))
            return true;
        if (first == NULL)
            first = view;
    }
    return false;
}

static bool is_incomplete(const struct remote *r, const struct remote_items *list, const struct remote_item *item)
{
    return item->holder_count >= r->majority && item->holder_count < list->node_count;
}

static bool has_reader(const struct remote_item *item, struct bytes key)
{
    for (size_t i = 0; i < item->stored.readers.count; i++)
        if (bytes_equal(item->stored.readers.at[i].hash, key))
            return true;
    return false;
}

struct owner_search {
    const uint8_t *key;
    bool is_in_a_root, is_in_a_policy;
};

static void search_owner(void *arg, struct document *d)
{
    struct owner_search *s = arg;
    s->is_in_a_root |= d->type == DOCUMENT_ROOT && team_has_member(&d->root, s->key, s->key, TEAM_HOLDER);
    s->is_in_a_policy |= policy_owners_find(d, s->key) != NULL;
}

/* Policies go on listing a former owner, so that its secrets open. A key that has left a team or is revoked does not
 * count. */
static bool is_owner(const struct shelf *s, const uint8_t key[ED25519_PUBLIC_LEN])
{
    const struct document *root = shelf_root(s);
    struct owner_search search = {.key = key};
    shelf_each(s, search_owner, &search);

    if (team_find_removal(root, key, "", key) != NULL || revoked_check_member(shelf_last_status(s), key) == ERR_REVOKED)
        return false;
    return search.is_in_a_root ? team_has_member(&root->root, key, key, TEAM_HOLDER) : search.is_in_a_policy;
}

/* Nodes limit the copies of each author. That means nothing for anonymous senders, or for the keys that an owner has
 * invited, because there can be any number of them. */
static bool has_known_author(const struct remote *r, const struct remote_items *list, const struct remote_item *item)
{
    const struct document *root = shelf_root(r->shelf);
    const struct bytes author = item->stored.author;
    if (author.len != ED25519_PUBLIC_LEN)
        return false;

    if (change_pending_is_from_role(root, item) || is_owner(r->shelf, author.p))
        return true;
    for (size_t i = 0; i < list->count; i++)
        if (has_reader(&list->at[i], author) && change_pending_is_from_role(root, &list->at[i]))
            return true;
    return false;
}

static void send_copy(struct remote *r, const struct remote_items *list, const struct remote_item *item)
{
    const struct message put = {.type = MESSAGE_ITEM_PUT, .item_put = {item->stored}};
    const struct message **questions = alloc_zeroed(r->count, sizeof(const struct message *));

    for (size_t i = 0; i < r->count; i++)
        questions[i] = list->has_answered[i] && !item->holders[i] ? &put : NULL;
    (void)remote_ask_each(r, questions, MESSAGE_POSTED, REMOTE_WAIT_MAJORITY); /* a later call sees what is missing */
    free(questions);
}

static int resend(struct remote *r, const struct remote_item *wanted, struct err *err)
{
    CLEANUP(remote_items_done) struct remote_items items;
    TRY(remote_items_list(r, wanted->topic, true, &items, err));

    for (size_t i = 0; i < items.count; i++)
        if (hash_equal(items.at[i].hash, wanted->hash) && is_incomplete(r, &items, &items.at[i]))
            send_copy(r, &items, &items.at[i]);
    return 0;
}

static bool lacks_an_answer(const struct remote *r, const struct remote_items *list)
{
    for (size_t i = 0; i < r->count; i++)
        if (r->nodes[i]->view != NULL && !list->has_answered[i])
            return true;
    return false;
}

int signer_items_resend(struct remote *r, size_t *position, bool *ret_has_more, struct err *err)
{
    CLEANUP(remote_items_done) struct remote_items items;
    TRY(remote_items_list(r, "", false, &items, err));

    size_t count = 0;
    for (size_t i = 0; i < items.count && count < RESEND_MAX; i++) {
        struct err why = {.code = 0};
        const struct remote_item *item = &items.at[(*position)++ % items.count];
        if (!is_incomplete(r, &items, item) || !has_known_author(r, &items, item))
            continue;

        count++;
        if (resend(r, item, &why) != 0)
            log_debug("cannot copy an item under %s: %s", item->topic, why.text);
    }

    *ret_has_more = count > 0 || lacks_an_answer(r, &items);
    return 0;
}

/* A cancellation stays, so that nobody can revive the change by posting it again. */
static int delete_change(struct remote *r, const char *id, struct err *err)
{
    char prefix[sizeof("change/") + CHANGE_ID_LEN];
    (void)snprintf(prefix, sizeof(prefix), "change/%s", id);
    CLEANUP(remote_items_done) struct remote_items items;
    TRY(remote_items_list(r, prefix, false, &items, err));

    for (size_t i = 0; i < items.count; i++)
        if (strstr(items.at[i].topic, "/cancelled") == NULL)
            TRY(remote_items_delete(r, items.at[i].topic, items.at[i].hash, err));
    return 0;
}

static bool is_marked(const struct signer_cleanup *c, const char *id)
{
    for (size_t i = 0; i < c->marked_count; i++)
        if (str_equal(c->marked[i], id))
            return true;
    return false;
}

static int newest_first(const void *left, const void *right)
{
    const struct remote_item *a = left, *b = right;
    return (a->stored.expires_ms < b->stored.expires_ms) - (a->stored.expires_ms > b->stored.expires_ms);
}

/* Returns true for one item of each closed change: the change itself if `pending` has it, and otherwise its mark. */
static bool is_closed_change(const struct remote *r, const struct change_pending *pending,
                             const struct remote_item *item, char ret_id[CHANGE_ID_LEN + 1])
{
    const char *name = item->topic + strlen("change/");
    (void)snprintf(ret_id, CHANGE_ID_LEN + 1, "%s", name);
    const char *suffix = name + strlen(ret_id);

    const struct pending_change *p = change_pending_find(pending, ret_id);
    if (p != NULL)
        return suffix[0] == '\0' && hash_equal(item->hash, p->change->hash) && !change_pending_is_open(p);
    return str_equal(suffix, CHANGE_FINISHED_TOPIC) && item->holder_count >= r->majority;
}

static bool has_mark(const struct remote *r, const struct remote_items *items, const char *id, const char *mark)
{
    char topic[sizeof("change/" CHANGE_REMOVAL_TOPIC) + CHANGE_ID_LEN];
    (void)snprintf(topic, sizeof(topic), "change/%s%s", id, mark);
    for (size_t i = 0; i < items->count; i++)
        if (str_equal(items->at[i].topic, topic) && change_pending_is_from_role(shelf_root(r->shelf), &items->at[i]))
            return true;
    return false;
}

struct closed_counts {
    size_t all, large, removals;
};

/* Call this for each closed change, the newest first. */
static bool is_kept(const struct remote *r, const struct remote_items *items, const struct change_pending *pending,
                    const char *id, struct closed_counts *counts)
{
    if (has_mark(r, items, id, CHANGE_REMOVAL_TOPIC) && counts->removals++ < SIGNER_REMOVALS_KEPT)
        return true;

    const struct pending_change *p = change_pending_find(pending, id);
    const bool is_large =
        p != NULL ? p->change->text.len > CHANGE_LARGE_LEN : has_mark(r, items, id, CHANGE_LARGE_TOPIC);
    if (is_large && counts->large++ >= SIGNER_LARGE_CHANGES_KEPT)
        return false;
    return counts->all++ < SIGNER_CLOSED_CHANGES_KEPT;
}

int signer_items_clean_up(struct signer_cleanup *c, struct remote *r, const struct change_pending *pending,
                          struct err *err)
{
    CLEANUP(remote_items_done) struct remote_items items;
    TRY(remote_items_list(r, "change/", false, &items, err));
    qsort(items.at, items.count, sizeof(*items.at), newest_first);

    struct signer_cleanup next = {.marked_count = 0};
    struct closed_counts counts = {0};
    for (size_t i = 0; i < items.count; i++) {
        char id[CHANGE_ID_LEN + 1];
        if (!is_closed_change(r, pending, &items.at[i], id) || is_kept(r, &items, pending, id, &counts))
            continue;

        if (is_marked(c, id))
            TRY(delete_change(r, id, err));
        else if (next.marked_count < SIGNER_DELETED_CHANGES_MAX)
            memcpy(next.marked[next.marked_count++], id, sizeof(id));
    }

    *c = next;
    return 0;
}

int signer_items_delete_superseded(struct remote *r, const struct change_pending *pending, struct err *err)
{
    for (size_t i = 0; i < pending->superseded_count; i++)
        TRY(delete_change(r, pending->superseded[i], err));
    return 0;
}
