/* own_removal: looks for the key in the last root of each open change, and asks every node who has posted it. */
#include "orchestrator/admin/change/own_removal.h"
#include "common/base/cleanup.h"
#include "common/documents/team.h"
#include "orchestrator/cli/warnings.h"
#include "orchestrator/client/remote/remote_items.h"
#include <stdio.h>
#include <string.h>

#define TAKEN_BACK "the pending change %s removes your key from the team, and will take back what this key signs now"

static size_t count_removals(const struct document *d, const uint8_t *key)
{
    size_t count = 0;
    for (size_t i = 0; i < d->root.team_line_count; i++) {
        const struct team_line *line = &d->root.team_lines[i];
        count += line->role == TEAM_REMOVED && memcmp(line->key.public, key, ED25519_PUBLIC_LEN) == 0;
    }
    return count;
}

static bool has_item_from_role(const struct remote *r, const struct msg_items *m)
{
    for (size_t i = 0; i < m->items.count; i++)
        if (change_pending_is_from_role(shelf_root(r->shelf), &(struct remote_item){.stored = m->items.at[i]}))
            return true;
    return false;
}

/* A node that does not answer may be one of the majority that has acknowledged the change. */
static bool is_from_role(struct remote *r, const struct change *c)
{
    char prefix[sizeof("change/") + CHANGE_ID_LEN];
    (void)snprintf(prefix, sizeof(prefix), "change/%s", c->id);
    const struct message question = {.type = MESSAGE_ITEMS_GET, .items_get.prefix = bytes_str(prefix)};
    (void)remote_ask_all(r, &question, MESSAGE_ITEMS, REMOTE_WAIT_ALL);

    size_t count = 0;
    for (size_t i = 0; i < r->count; i++) {
        const struct remote_node *node = r->nodes[i];
        count += node->is_voter && (node->answer == NULL || has_item_from_role(r, &node->answer->items));
    }
    return count >= r->majority;
}

int own_removal_read(struct remote *r, struct change_pending *ret, struct err *err)
{
    const uint8_t *key = r->key->signer.public;
    TRY(change_pending_read(r, r->shelf, ret, err));

    const size_t earlier_count = count_removals(shelf_root(r->shelf), key);
    for (size_t i = 0; i < ret->count; i++) {
        struct pending_change *p = &ret->at[i];
        const bool removes_key =
            change_pending_is_open(p) && count_removals(change_last_root(p->change), key) > earlier_count;
        p->is_from_role = removes_key && is_from_role(r, p->change);
    }
    return 0;
}

int own_removal_check(const struct remote *r, const struct change_pending *pending, const uint8_t *team,
                      const char *name, bool allows_outage, struct err *err)
{
    static bool has_warned; /* an import checks each of its names */
    for (size_t i = 0; i < pending->count && !has_warned; i++) {
        const struct change *c = pending->at[i].change;
        if (!pending->at[i].is_from_role ||
            team_find_removal(change_last_root(c), team, name, r->key->signer.public) == NULL)
            continue;

        if (!allows_outage)
            return err_set(err, ERR_POLICY, TAKEN_BACK ". Use another member's key, or add --allow-outage", c->id);
        warnings_add(TAKEN_BACK, c->id);
        has_warned = true;
    }
    return 0;
}

int own_removal_check_name(struct remote *r, const uint8_t *team, const char *name, bool allows_outage, struct err *err)
{
    CLEANUP(change_pending_done) struct change_pending pending = {.count = 0};
    TRY(own_removal_read(r, &pending, err));
    return own_removal_check(r, &pending, team, name, allows_outage, err);
}

int own_removal_check_notes(struct remote *r, const struct bytes *notes, size_t count, bool allows_outage,
                            struct err *err)
{
    if (r->key == NULL)
        return 0;

    CLEANUP(change_pending_done) struct change_pending pending = {.count = 0};
    bool has_read = false;
    for (size_t i = 0; i < count; i++) {
        CLEANUP_POINTER(document_unref) struct document *d = NULL;
        if (document_parse_note(notes[i], "", &d, NULL) != 0 || !document_type_info(d->type)->is_of_secret)
            continue;

        const struct team_signature s = team_signature_of(d);
        if (memcmp(s.key, r->key->signer.public, ED25519_PUBLIC_LEN) != 0)
            continue;

        if (!has_read)
            TRY(own_removal_read(r, &pending, err));
        has_read = true;
        TRY(own_removal_check(r, &pending, s.team, s.name, allows_outage, err));
    }
    return 0;
}
