/* view: lists the newest version of each selected policy, and also the one that the status names. */
#include "node/operator/view.h"
#include "common/documents/policy_owners.h"
#include "common/documents/revoked.h"
#include "common/documents/shelf_archive.h"
#include "node/coordination/coordination.h"
#include <stdlib.h>
#include <string.h>

#define VIEW_MAX (SHELF_VERSIONS_MAX + 4u) /* as in proto/shape.c */
#define FEW_POLICIES 8u                    /* so many are always listed, which keeps the callers' caches complete */

struct listing {
    const struct shelf *shelf;
    const struct msg_view_get *request;
    bool lists_all;
    const struct document *sorted_status; /* NULL unless the names of its entries ascend */
    size_t owner_count, count;
    const uint8_t *owners[1 + ROOT_TEAM_LINES_MAX]; /* the caller's key, and the first keys of its teams */
    struct msg_document_version documents[VIEW_MAX];
};

static void find_owners(struct listing *l, const uint8_t key[ED25519_PUBLIC_LEN])
{
    const struct root *root = &shelf_root(l->shelf)->root;
    l->owners[l->owner_count++] = key;
    for (size_t i = 0; i < root->team_line_count; i++)
        if (memcmp(root->team_lines[i].key.public, key, ED25519_PUBLIC_LEN) == 0)
            l->owners[l->owner_count++] = root->team_lines[i].team;
}

static bool is_requested(const struct listing *l, const struct document *policy)
{
    for (size_t i = 0; i < l->request->policies.count; i++)
        if (bytes_is(l->request->policies.at[i].text, policy->name))
            return true;
    return false;
}

static bool concerns_caller(const struct listing *l, const struct document *policy)
{
    for (size_t i = 0; i < l->owner_count; i++)
        if (policy_owners_find(policy, l->owners[i]) != NULL)
            return true;

    const struct bytes word = l->request->containing;
    return word.len > 0 && memmem(policy->text.p, policy->text.len, word.p, word.len) != NULL;
}

static void add(struct listing *l, const struct document *d)
{
    if (d != NULL && l->count < VIEW_MAX)
        l->documents[l->count++] = (struct msg_document_version){bytes_str(document_type_name(d->type)),
                                                                 bytes_str(d->name), d->version, BYTES_OF(d->hash)};
}

static bool is_sorted(const struct status *s)
{
    for (size_t i = 1; i < s->document_count; i++)
        if (strcmp(s->documents[i - 1].name, s->documents[i].name) > 0)
            return false;
    return true;
}

static int compare_name(const void *name, const void *entry)
{
    return strcmp(name, ((const struct status_entry *)entry)->name);
}

/* A shelf may hold a thousand removed policies, and status_find_entry would read all entries for each of them. */
static bool is_removed(const struct listing *l, const char *name)
{
    if (l->sorted_status == NULL)
        return revoked_is_removed_policy(shelf_last_status(l->shelf), bytes_str(name));

    const struct status *s = &l->sorted_status->status;
    return bsearch(name, s->documents, s->document_count, sizeof(*s->documents), compare_name) == NULL &&
           revoked_check_policy(l->sorted_status, bytes_str(name)) == ERR_REVOKED;
}

static void add_policy(void *arg, struct document *d)
{
    struct listing *l = arg;
    const struct bytes name = bytes_str(d->name);
    if (d->type != DOCUMENT_POLICY || d != shelf_find(l->shelf, d->type, name))
        return;

    if (is_removed(l, d->name) && !is_requested(l, d))
        return;

    const struct document *active = shelf_policy_in_force(l->shelf, name);
    const bool is_selected = l->lists_all || d != active || concerns_caller(l, d);
    if (!is_selected && !is_requested(l, d))
        return;

    if (active != d)
        add(l, active);
    add(l, d);
}

static void list_documents(struct listing *l, const struct caller *who)
{
    const struct document *status = shelf_last_status(l->shelf); /* also of a replaced key: the next builds on it */
    l->lists_all = l->request->is_selective == 0 || status == NULL || status->status.document_count <= 3 + FEW_POLICIES;
    l->sorted_status = status != NULL && is_sorted(&status->status) ? status : NULL;
    if (!l->lists_all && who->has_key)
        find_owners(l, who->key);
    for (size_t i = 0; i < l->request->policies.count; i++)
        shelf_load_archived(l->shelf, DOCUMENT_POLICY, l->request->policies.at[i].text, NULL);

    add(l, shelf_root(l->shelf));
    add(l, shelf_roster(l->shelf));
    add(l, shelf_inventory(l->shelf));
    add(l, status);
    shelf_each(l->shelf, add_policy, l);
}

int view_answer(struct node *n, const struct caller *who, const struct msg_view_get *request, caller_reply reply,
                void *arg)
{
    struct listing *l = calloc(1, sizeof(*l));
    if (l == NULL)
        return ERR_NOMEM;

    l->shelf = n->shelf;
    l->request = request;
    list_documents(l, who);

    uint8_t digest[HASH_LEN];
    coordination_items_digest(n, digest);
    const struct message m = {.type = MESSAGE_VIEW,
                              .view = {.documents = {l->documents, l->count},
                                       .is_catching_up = n->is_catching_up,
                                       .time_ms = node_believed_ms(n),
                                       .items_digest = BYTES_OF(digest),
                                       .signer = bytes_str(coordination_signer(n))}};
    reply(arg, &m, NULL);
    free(l);
    return 0;
}
