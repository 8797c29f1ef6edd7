/* import_store: stores new names in groups, and all others one at a time. */
#include "orchestrator/admin/commands/secret/import/import_store.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/minmax.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/commands/secret/import/import_keys.h"
#include "orchestrator/admin/commands/secret/put_policy.h"
#include "orchestrator/admin/key/hardware_key.h"
#include "orchestrator/admin/remote/remote_publish.h"
#include "orchestrator/admin/versions/versions.h"
#include "orchestrator/admin/versions/versions_lists.h"
#include <stdlib.h>
#include <string.h>

#define GROUP_MAX RESERVE_IDS_MAX
#define SEALING_MS 1000u                      /* after this long, what is sealed is published */
#define SEALED_MAX ((size_t)2u * 1024 * 1024) /* likewise after so many bytes */
#define PROGRESS_FIRST_MS 1000u
#define PROGRESS_MS 2000u

static void show_progress(struct import *im, const char *verb, size_t count, size_t total)
{
    const uint64_t now_ms = clock_system_monotonic_ms();
    if (im->settings.is_quiet || now_ms < im->progress_ms)
        return;
    im->progress_ms = now_ms + PROGRESS_MS;
    (void)fprintf(stderr, "enfilade: %s %zu of %zu secrets\n", verb, count, total);
}

static bool is_to_store(const struct import_item *item)
{
    return item->action == IMPORT_CREATE || item->action == IMPORT_REPLACE;
}

static int load(struct put *p, const struct import_item *item, struct err *err)
{
    const struct import_item *copy = item->key_copy;
    value_close(&p->value);
    p->name = item->entry->name;
    p->is_key_copy_coming = copy != NULL && is_to_store(copy) && !copy->is_stored;
    return entries_value(item->entry, &p->value.head, &p->value.len, err);
}

static bool is_in_group(const struct import_item *item)
{
    return item->action == IMPORT_CREATE && !item->is_alone && !item->is_stored && item->key_copy == NULL;
}

static bool has_owner(const struct import_item *item, const uint8_t *owner)
{
    return memcmp(item->owner, owner, sizeof(item->owner)) == 0;
}

/* A plan for new secrets serves only the names for which `put` would choose in the same way. */
static bool is_planned_for(const struct put *p, const struct import_item *item)
{
    return p->plan.policy != NULL && put_policy_is_same_default(p->remote, p->plan.secret.name, item->entry->name);
}

/* ---- checking */

static int compare_id(const void *id, const void *entry)
{
    return memcmp(id, ((const struct remote_envelope *)entry)->id, ENVELOPE_ID_LEN);
}

static int compare_name(const void *name, const void *item)
{
    return strcmp(name, ((const struct import_item *)item)->entry->name);
}

static bool is_at_majority(const struct remote *r, const struct remote_envelopes *list, const struct document *d)
{
    const struct remote_envelope *entry = remote_secret_entry(list, d);
    return entry != NULL && entry->holder_count >= r->majority;
}

/* A list is only a claim, so a secret is kept only if its envelope verifies. */
static int keep_current(void *import, const struct stored_version *v, struct err *)
{
    const struct import *im = import;
    const struct document *d = v->envelope;
    struct import_item *item =
        bsearch(d->envelope.secret_name, im->items, im->entries->count, sizeof(*item), compare_name);
    if (item == NULL || item->action == IMPORT_SKIP || v->listed->holder_count < im->settings.remote->majority)
        return 0;
    if (!has_owner(item, d->envelope.owner))
        return 0;

    item->may_differ |= put_plan_check_present(&im->settings.choices, d, NULL) != 0;
    item->action = IMPORT_KEEP;
    item->version = d->version;
    return 0;
}

static bool is_listed(const struct remote_envelopes *list, const struct import_item *item)
{
    return list->count > 0 && bsearch(item->id, list->at, list->count, sizeof(*list->at), compare_id) != NULL;
}

static int find_used_names_of(struct import *im, const uint8_t *owner, struct err *err)
{
    struct versions_query q = {im->settings.remote, .owner = owner, .prefix = im->prefix, .is_repeated = true,
                               .arg = im};
    CLEANUP(remote_envelopes_done) struct remote_envelopes list = {0}, set_aside = {0};
    TRY(versions_lists_get(&q, &list, err));
    TRY(versions_lists_set_aside(&q, &set_aside, err));

    bool has_any = false;
    for (struct import_item *item = im->items; item < im->items + im->entries->count; item++) {
        if (!has_owner(item, owner))
            continue;
        item->is_looked_up = true;
        item->is_alone = remote_envelopes_record(&list, owner, item->id) != NULL || is_listed(&list, item) ||
                         is_listed(&set_aside, item);
        has_any = has_any || item->is_alone;
    }

    q.scope = VERSIONS_CURRENT;
    return has_any && !im->replaces ? versions_each(&q, keep_current, err) : 0;
}

/* A prefix may contain that of another team. */
static int find_used_names(struct import *im, struct err *err)
{
    for (struct import_item *item = im->items; item < im->items + im->entries->count; item++)
        if (!item->is_looked_up)
            TRY(find_used_names_of(im, item->owner, err));
    return 0;
}

static int keep(const struct import *im, struct import_item *item, const struct put *p, struct err *err)
{
    const struct remote_secret *held = &p->plan.held;
    struct err why = {0};
    if (put_plan_check_present(&p->choices, held->current, &why) != 0)
        return err_set(err, ERR_STALE, "%s. %s", why.text,
                       im->replaces
                           ? "A key of enfilade-bridge is never stored twice, so delete its entries from the file"
                           : "Add --replace to store all of the file's values again");

    item->action = IMPORT_KEEP;
    item->version = held->current->version;
    item->is_scarce = !is_at_majority(p->remote, &held->list, held->current);
    return 0;
}

/* Makes the plan for one item, and sets its action by what the nodes hold now. */
static int plan_alone(const struct import *im, struct import_item *item, struct put *p, struct err *err)
{
    const struct remote_secret *held = &p->plan.held;
    p->notice = item->notice;
    TRY(load(p, item, err));
    TRY(put_version_plan(p, err));

    /* A bridge's key is known by its id, so --replace keeps it, and does not undo a later rotation. */
    const struct bytes value = BYTES(secret_borrow(p->value.head).p, p->value.len);
    bool is_kept = held->current != NULL;
    if (is_kept && im->replaces)
        TRY(bridge_keys_is_stored(p->remote, p->name, held, value, &is_kept, err));
    if (is_kept)
        return keep(im, item, p, err);

    if (!im->replaces)
        TRY(put_version_check_set_aside(p, held, err));
    if (held->count > 0 && !im->replaces)
        return err_set(err, ERR_STALE,
                       "this secret was removed. Restore it, or store the file's values with --replace");
    item->action = held->current != NULL ? IMPORT_REPLACE : IMPORT_CREATE;
    return put_version_check_value(p, err);
}

/* `shared` has the plan for the new secrets of one prefix, once one of them has been checked. */
static int check_item(struct import *im, struct import_item *item, struct put *shared, struct err *err)
{
    if (item->is_alone) {
        CLEANUP(put_version_done) struct put p = im->settings;
        int rc = plan_alone(im, item, &p, err);
        if (rc == 0 && is_to_store(item))
            (void)inherited_warn_of_policy(p.remote, &p.plan, &p.choices);
        im->needs_answer |= p.notice.needs_answer;
        memcpy(item->notice.hash, p.notice.hash, HASH_LEN);
        if (rc != 0)
            return err_wrap(err, rc, "%s", item->entry->name);
        return 0;
    }

    TRY(load(shared, item, err));
    if (!is_planned_for(shared, item)) {
        TRY(put_version_plan(shared, err));
        (void)inherited_warn_of_policy(shared->remote, &shared->plan, &shared->choices);
    }
    return put_version_check_value(shared, err);
}

/* Workloads would go on getting the secret's value, although the file has none. */
static int check_empty(const struct import *im, const struct import_item *item, struct err *err)
{
    if (!item->is_alone || im->skips_empty)
        return 0;

    CLEANUP(remote_secret_done) struct remote_secret held = {.count = 0};
    TRY(remote_secret_get_latest(im->settings.remote, item->owner, item->id, &held, NULL, err));
    if (held.current == NULL)
        return 0;
    return err_set(err, ERR_STALE,
                   "line %zu is empty, but the secret %s has a value. Give the line a value, remove the secret with "
                   "`enfilade secret rm %s`, or keep it with --skip-empty",
                   item->entry->line, item->entry->name, item->entry->name);
}

/* An owner cannot read values, so nothing shows whether the file has the same ones. */
static int refuse_existing(const struct import *im, struct err *err)
{
    const char *first = NULL;
    size_t count = 0;
    for (const struct import_item *item = im->items; item < im->items + im->entries->count; item++)
        if (item->action == IMPORT_KEEP && count++ == 0)
            first = item->entry->name;

    if (count == 0 || im->keeps || im->replaces)
        return 0;
    return err_set(
        err, ERR_STALE,
        "secrets exist for %zu of the entries, such as %s. Add --replace to store the file's values, or "
        "--if-absent to keep those secrets, as after an interrupted import. With --dry-run, either lists them",
        count, first);
}

static int make_items(struct import *im, struct err *err)
{
    im->items = alloc_zeroed(im->entries->count, sizeof(*im->items));

    for (size_t i = 0; i < im->entries->count; i++) {
        const struct entry *e = &im->entries->at[i];
        struct named n;
        TRY(named_own(im->settings.remote, e->name, &n, err));
        TRY(put_plan_check_name(im->settings.remote, &n, err));

        im->items[i] = (struct import_item){.entry = e, .action = e->is_empty ? IMPORT_SKIP : IMPORT_CREATE};
        memcpy(im->items[i].owner, n.owner, sizeof(n.owner));
        memcpy(im->items[i].id, n.id, sizeof(n.id));

        const struct entry *copy = NULL;
        TRY(import_keys_examine(im->entries, im->prefix, e, &copy, err));
        if (copy != NULL)
            im->items[i].key_copy = &im->items[copy - im->entries->at];
    }
    return 0;
}

/* The NAME of a bridge's key depends on its NAME/ID, so those items are checked and stored after all others. */
static int check_items(struct import *im, bool are_keys, size_t *checked_count, struct err *err)
{
    CLEANUP(put_version_done) struct put shared = im->settings;
    shared.choices.is_for_new_secrets = true;

    for (struct import_item *item = im->items; item < im->items + im->entries->count; item++) {
        if ((item->key_copy != NULL) != are_keys)
            continue;
        if (item->action == IMPORT_SKIP)
            TRY(check_empty(im, item, err));
        else if (item->action == IMPORT_CREATE || item->may_differ)
            TRY(check_item(im, item, &shared, err));
        im->total += is_to_store(item);
        show_progress(im, "checked", ++*checked_count, im->entries->count);
    }
    return 0;
}

int import_store_check(struct import *im, struct err *err)
{
    im->progress_ms = clock_system_monotonic_ms() + PROGRESS_FIRST_MS;

    TRY(remote_sync(im->settings.remote, err));
    TRY(make_items(im, err));
    TRY(find_used_names(im, err));

    size_t checked_count = 0;
    TRY(check_items(im, false, &checked_count, err));
    TRY(check_items(im, true, &checked_count, err));
    return refuse_existing(im, err);
}

/* ---- storing */

static void mark_stored(struct import *im, struct import_item *item, uint64_t version)
{
    item->is_stored = true;
    item->version = version;
    im->stored_count++;
}

/* `rc` is the result of storing or publishing. */
static void note_outcome(struct import *im, const struct put *p, int rc)
{
    im->may_have_stored = im->may_have_stored || p->stored != PUT_STORED_NO;
    if (rc != 0)
        return;

    if (im->stored_count == 0 || p->tolerance.nodes.margin < im->tolerance.nodes.margin)
        im->tolerance = p->tolerance;
    im->is_weakened |= p->is_weakened;
    sole_readers_add(&im->readers, p);
}

/* An import may have been interrupted while it published. A fence means that another command is changing the secret. */
static int spread(const struct import_item *item, const struct put *p, struct err *err)
{
    if (!item->is_scarce)
        return 0;

    struct err why = {0};
    if (remote_publish_note(p->remote, p->plan.held.current->note, &why) == 0 || fence_was_hit(p->remote))
        return 0;
    return err_set(err, why.code, "%s", why.text);
}

static int put_alone(struct import *im, struct import_item *item, struct put *p, struct err *err)
{
    p->unconfirmed = is_to_store(item) ? item->version : 0; /* of a group that another command has interrupted */
    TRY(plan_alone(im, item, p, err));
    if (item->action == IMPORT_KEEP && item->version != p->unconfirmed)
        return spread(item, p, err);

    if (item->action == IMPORT_KEEP)
        item->action = IMPORT_CREATE;
    if (!im->replaces)
        p->condition = PUT_IF_ABSENT;

    int rc = put_version_store(p, err);
    note_outcome(im, p, rc);
    if (p->stored == PUT_STORED_YES)
        mark_stored(im, item, p->version);
    if (p->stored != PUT_STORED_NO && p->plan.warning != NULL)
        (void)fprintf(stderr, "enfilade: warning: %s: %s\n", p->name, put_plan_warning(&p->plan, p->version).text);

    /* Another command may have stored the secret in the meantime. */
    if (rc != ERR_STALE || p->found == 0 || p->stored == PUT_STORED_YES)
        return rc;
    if (p->difference.code != 0)
        return err_set(err, ERR_STALE, "%s", p->difference.text);
    *err = (struct err){0};
    item->action = IMPORT_KEEP;
    item->version = p->found;
    return 0;
}

static int store_alone(struct import *im, struct import_item *item, struct err *err)
{
    CLEANUP(put_version_done) struct put p = im->settings;
    int rc = put_alone(im, item, &p, err);
    if (rc == 0 && item->action == IMPORT_KEEP && !im->keeps && !im->replaces)
        rc = err_set(
            err, ERR_STALE,
            "another command has created it meanwhile. --if-absent keeps that value, and --replace stores the file's");
    show_progress(im, "stored", im->stored_count, im->total);
    if (rc != 0)
        return err_wrap(err, rc, "%s", item->entry->name);
    return 0;
}

struct group {
    struct import_item *items[GROUP_MAX];
    size_t count, published_count;
    uint64_t version;
};

static int reserve(const struct import *im, struct group *g, struct err *err)
{
    uint8_t ids[GROUP_MAX][ENVELOPE_ID_LEN];
    for (size_t i = 0; i < g->count; i++)
        memcpy(ids[i], g->items[i]->id, ENVELOPE_ID_LEN);

    const struct bytes all = BYTES(ids, g->count * ENVELOPE_ID_LEN);
    return fence_retry_if_stale(remote_reserve_first(im->settings.remote, g->items[0]->owner, all, &g->version, err),
                                err);
}

/* Seals the group's next items with a new plan, and publishes them. The notes are kept in `texts`. */
static int publish_next(struct import *im, struct group *g, struct put *p, struct arena *texts, struct err *err)
{
    struct import_item **items = g->items + g->published_count;
    struct bytes notes[GROUP_MAX];
    size_t count = 0, size = 0;
    p->name = items[0]->entry->name;
    TRY(put_version_plan(p, err));

    const uint64_t until_ms = clock_system_monotonic_ms() + SEALING_MS;
    do {
        TRY(load(p, items[count], err));
        TRY(put_version_check_value(p, err));
        TRY(put_version_seal(p, err));

        items[count]->version = p->version;
        notes[count++] = BYTES(alloc_copy(texts, BYTES(p->note.p, p->note.len)), p->note.len);
        size += p->note.len;
    } while (g->published_count + count < g->count && is_planned_for(p, items[count]) && size < SEALED_MAX &&
             clock_system_monotonic_ms() < until_ms);

    int rc = put_version_publish(p, notes, count, err);
    note_outcome(im, p, rc);
    if (p->stored == PUT_STORED_YES)
        for (size_t i = 0; i < count; i++)
            mark_stored(im, items[i], p->version);
    g->published_count += count;
    show_progress(im, "stored", im->stored_count, im->total);
    return rc;
}

static int store_group(struct import *im, struct group *g, struct err *err)
{
    int rc = reserve(im, g, err);
    while (rc == 0 && g->published_count < g->count) {
        CLEANUP(put_version_done) struct put p = im->settings;
        CLEANUP(arena_done) struct arena texts = {0};
        p.choices.is_for_new_secrets = true;
        p.version = g->version;
        rc = publish_next(im, g, &p, &texts, err);
    }

    if (rc != ERR_BUSY)
        return rc;
    *err = (struct err){0}; /* an interrupted import or another command has used a number */
    for (size_t i = 0; i < g->count; i++)
        g->items[i]->is_alone = true;
    return 0;
}

static int store_rest(struct import *im, bool are_keys, struct err *err)
{
    for (struct import_item *item = im->items; item < im->items + im->entries->count; item++) {
        const bool is_due = item->is_scarce || (!item->is_stored && is_to_store(item));
        if (is_due && (item->key_copy != NULL) == are_keys)
            TRY(store_alone(im, item, err));
    }
    return 0;
}

static bool has_room_for(const struct group *g, const struct import_item *item)
{
    return g->count == 0 || (g->count < GROUP_MAX && has_owner(item, g->items[0]->owner));
}

int import_store_all(struct import *im, struct err *err)
{
    TRY(inherited_confirm(&im->needs_answer, err));
    hardware_key_announce(&im->settings.remote->key->signer, "the import", im->total);

    struct import_item *const end = im->items + im->entries->count;
    for (struct import_item *next = im->items; next < end;) {
        struct group g = {.count = 0};
        for (; next < end && has_room_for(&g, next); next++)
            if (is_in_group(next))
                g.items[g.count++] = next;
        if (g.count > 0)
            TRY(store_group(im, &g, err));
    }

    TRY(store_rest(im, false, err));
    return store_rest(im, true, err);
}

void import_store_done(struct import *im)
{
    free(im->items);
    im->items = NULL;
}
