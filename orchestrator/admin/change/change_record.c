/* change_record: merges the signatures in the pending items of a record, and compares the record with its secret. */
#include "orchestrator/admin/change/change_record.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/duration.h"
#include "common/crypto/note_keys.h"
#include "common/documents/owner_record.h"
#include "common/documents/shelf_team.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/remote/bridge_keys.h"
#include "orchestrator/admin/remote/remote_publish.h"
#include "orchestrator/client/remote/remote_items.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define PREFIX "record/"
#define LIFETIME_MS (14 * DAY_MS)

static const struct document *root_of(const struct remote *r)
{
    return shelf_root(r->shelf);
}

/* With an empty id, this is the prefix of all topics of that owner. */
static void topic_of(const uint8_t owner[ED25519_PUBLIC_LEN], const char *id, char ret[CHANGE_RECORD_TOPIC_SIZE])
{
    char hex[2 * ED25519_PUBLIC_LEN + 1];
    hex_encode(BYTES(owner, ED25519_PUBLIC_LEN), hex);
    (void)snprintf(ret, CHANGE_RECORD_TOPIC_SIZE, PREFIX "%s/%s", hex, id);
}

static int open_record(const struct remote *r, struct bytes note, struct document **ret, char ret_id[CHANGE_ID_LEN + 1],
                       char ret_topic[CHANGE_RECORD_TOPIC_SIZE], struct err *err)
{
    struct document_claim claim;
    TRY(document_peek(note, &claim, err));
    if (claim.type != DOCUMENT_RECORD)
        return err_set(err, ERR_FORMAT, "this is not a record");

    TRY(document_open(note, (struct document_trust){.root = root_of(r)}, "the record", ret, err));
    const int rc = shelf_team_check(r->shelf, *ret, err);
    if (rc != 0) {
        document_unref(*ret);
        *ret = NULL;
        return rc;
    }

    hex_encode(BYTES((*ret)->hash, CHANGE_ID_LEN / 2), ret_id);
    topic_of((*ret)->record.owner, ret_id, ret_topic);
    return 0;
}

/* ---- reading */

struct merging {
    struct change_record *change;
    struct buf note; /* the text, and the signatures that have verified */
};

static bool add_signature(struct merging *m, const struct note_key *key, struct bytes name, struct bytes blob)
{
    const struct bytes signature = note_line_signature(key, name, blob);
    if (signature.len == 0)
        return false;

    struct buf longer = {.max = OWNER_RECORD_APPROVED_MAX};
    if (note_add(buf_view(&m->note), key, signature, &longer, NULL) != 0) {
        buf_done(&longer);
        return false;
    }

    buf_done(&m->note);
    m->note = longer;
    return true;
}

static int take_signature(void *arg, struct bytes, struct bytes name, struct bytes blob, struct err *)
{
    struct merging *m = arg;
    struct change_record *c = m->change;

    struct note_key owner;
    if (note_key_make("owner", team_signature_of(c->record).key, &owner) == 0)
        (void)add_signature(m, &owner, name, blob);
    for (size_t i = 0; i < c->role->count; i++)
        c->has_signed[i] = c->has_signed[i] || add_signature(m, &c->role->keys[i], name, blob);
    return 0;
}

static void find_record(const struct remote *r, const struct remote_items *items, struct change_record *c)
{
    char topic[CHANGE_RECORD_TOPIC_SIZE];
    for (size_t i = 0; c->record == NULL && i < items->count; i++) {
        if (open_record(r, items->at[i].body, &c->record, c->id, topic, NULL) != 0 || str_equal(topic, c->topic))
            continue;
        document_unref(c->record);
        c->record = NULL;
    }
}

static int merge(const struct remote *r, const struct remote_items *items, struct change_record *c, struct err *err)
{
    struct merging m = {.change = c, .note.max = OWNER_RECORD_APPROVED_MAX};
    struct bytes text;
    buf_put(&m.note, c->record->text);

    for (size_t i = 0; i < items->count; i++)
        (void)!note_each(items->at[i].body, take_signature, &m, &text, NULL);

    /* Replace the record by one that has all those signatures. */
    document_unref(c->record);
    c->record = NULL;
    int rc = open_record(r, buf_view(&m.note), &c->record, c->id, c->topic, err);
    buf_done(&m.note);

    const size_t signed_count = note_count(c->role->keys, c->has_signed, c->role->count);
    c->lacking = signed_count < c->role->threshold ? c->role->threshold - (unsigned)signed_count : 0;
    return rc;
}

static int compare_with_secret(struct remote *r, struct change_record *c, struct err *err)
{
    const struct owner_record *o = &c->record->record;
    const struct remote_secret *held = &c->held;
    TRY(remote_secret_get(r, o->owner, o->id, &c->held, NULL, err));
    TRY(secret_state_read(shelf_last_status(r->shelf), c->record, o->owner, o->id, &c->after, err));
    (void)!secret_state_check_unapproved(held->record, c->record, held->envelopes, held->count, &c->reason);
    if (c->record->signed_by.role == TEAM_NEW_OWNER)
        (void)err_set(&c->reason, ERR_THRESHOLD, "the secret belongs to the prefix's former owner");

    if (held->record != NULL && hash_equal(held->record->hash, c->record->hash))
        c->state = held->list.record_holder_count >= r->majority ? CHANGE_APPLIED : CHANGE_WAITING;
    else if (held->count == 0 || held->state.number >= c->record->version)
        c->state = CHANGE_OUTDATED;
    else
        c->state = CHANGE_WAITING;
    return 0;
}

static void clear(struct change_record *c)
{
    document_unref(c->record);
    remote_secret_done(&c->held);
    free(c->has_signed);
    c->record = NULL;
    c->has_signed = NULL;
}

/* Reads the items of c->topic. c->record is NULL if none of them verifies. */
static int load(struct remote *r, struct change_record *c, struct err *err)
{
    clear(c);
    c->role = &root_of(r)->root.role[ROLE_POLICY];
    c->has_signed = alloc_zeroed(c->role->count + 1, sizeof(*c->has_signed));

    CLEANUP(remote_items_done) struct remote_items items;
    TRY(remote_items_list(r, c->topic, true, &items, err));
    find_record(r, &items, c);
    if (c->record == NULL)
        return 0;

    TRY(merge(r, &items, c, err));
    return compare_with_secret(r, c, err);
}

static bool is_wanted(const struct remote_items *items, size_t i, const char *id)
{
    const char *topic = items->at[i].topic;
    if (strlen(topic) != CHANGE_RECORD_TOPIC_SIZE - 1 || (i > 0 && str_equal(topic, items->at[i - 1].topic)))
        return false;
    return id == NULL || str_equal(topic + strlen(topic) - CHANGE_ID_LEN, id);
}

int change_record_each(struct remote *r, const uint8_t *owner, const char *id, change_record_visit visit, void *arg,
                       struct err *err)
{
    char prefix[CHANGE_RECORD_TOPIC_SIZE] = PREFIX;
    if (owner != NULL)
        topic_of(owner, "", prefix);

    CLEANUP(remote_items_done) struct remote_items items;
    TRY(remote_items_list(r, prefix, false, &items, err));

    for (size_t i = 0; i < items.count; i++) {
        if (!is_wanted(&items, i, id))
            continue;

        CLEANUP(clear) struct change_record c = {.record = NULL};
        memcpy(c.topic, items.at[i].topic, sizeof(c.topic));
        TRY(load(r, &c, err));
        if (c.record != NULL)
            TRY(visit(arg, &c, err));
    }
    return 0;
}

void change_record_write_missing(const struct change_record *c, struct buf *out)
{
    const char *between = "";
    if (c->role->threshold < c->role->count)
        buf_printf(out, "%u of ", c->lacking);

    for (size_t i = 0; i < c->role->count; i++) {
        if (c->has_signed[i])
            continue;
        buf_printf(out, "%s%s", between, change_key_name(c->record->network, &c->role->keys[i]));
        between = ", ";
    }
    buf_str(out, " (policy role)");
}

/* ---- signing */

static int post_and_load(struct remote *r, struct change_record *c, struct bytes note, struct err *err)
{
    const struct msg_item item = {
        .topic = bytes_str(c->topic), .body = note, .expires_ms = clock_system_now_ms() + LIFETIME_MS};
    TRY(remote_items_put(r, &item, err));
    TRY(load(r, c, err));
    if (c->record == NULL)
        return err_set(err, ERR_UNAVAILABLE, "the nodes have lost change %s; try again", c->id);
    return 0;
}

static const struct note_key *own_role_key(const struct remote *r, const struct change_record *c)
{
    return r->key != NULL ? note_keys_find(c->role->keys, c->role->count, r->key->signer.public) : NULL;
}

int change_record_check(struct remote *r, struct change_record *c, struct err *err)
{
    if (c->state == CHANGE_OUTDATED)
        return err_set(err, ERR_USAGE, "change %s is outdated, because the secret has changed since", c->id);
    if (own_role_key(r, c) == NULL)
        return err_set(err, ERR_USAGE, "change %s needs the policy role, which your key does not have", c->id);

    if (!c->record->record.destroys)
        return 0;

    struct remote_secret after = c->held; /* borrowed: the record may close more than is closed now */
    after.state = c->after;
    return bridge_keys_check_destroy(r, &after, err);
}

int change_record_sign(struct remote *r, struct change_record *c, struct err *err)
{
    CLEANUP(buf_done) struct buf note = {.max = OWNER_RECORD_APPROVED_MAX};
    TRY(note_sign_by(c->record->note, own_role_key(r, c)->name, &r->key->signer, &note, err));

    /* Of two holders who sign at the same time, at least one then sees both signatures. */
    TRY(post_and_load(r, c, buf_view(&note), err));
    if (c->lacking > 0 || c->state == CHANGE_APPLIED)
        return 0;

    const struct remote_batch batch = {.notes = &c->record->note, .count = 1, .wait = REMOTE_WAIT_ALL};
    struct remote_outcome outcome = {0};
    int rc = remote_publish(r, &batch, &outcome, err);
    if (rc == ERR_STALE)
        return err_wrap(err, rc, "the owner has worked on the secret since, and must repeat the command");
    if (!outcome.has_majority)
        return err_wrap(err, rc, "change %s is signed and may still take effect; sign it again to finish it", c->id);

    c->state = CHANGE_APPLIED;
    return 0;
}

/* ---- proposing */

static int delete_own_items(struct remote *r, const struct change_record *c, struct err *err)
{
    CLEANUP(remote_items_done) struct remote_items items;
    TRY(remote_items_list(r, c->topic, false, &items, err));

    for (size_t i = 0; i < items.count; i++)
        if (bytes_equal(items.at[i].stored.author, BYTES_OF(r->key->signer.public)))
            TRY(remote_items_delete(r, items.at[i].topic, items.at[i].hash, err));
    return 0;
}

struct proposal {
    struct remote *remote;
    const struct document *record;
};

/* This also frees the owner's quota of items. */
static int delete_if_obsolete(void *arg, struct change_record *c, struct err *err)
{
    const struct proposal *p = arg;
    const bool is_replaced = owner_record_is_for(c->record, p->record->record.owner, p->record->record.id);
    if (!is_replaced && c->state == CHANGE_WAITING)
        return 0;
    return delete_own_items(p->remote, c, err);
}

static int ask_for_signatures(const struct change_record *c, struct err *err)
{
    CLEANUP(buf_done) struct buf missing = {.max = ERR_TEXT_MAX / 2};
    change_record_write_missing(c, &missing);

    const char *who = buf_cstr(&missing);
    return err_set(err, ERR_APPROVALS,
                   "this is not done yet. The policy role must sign too, because %s. Ask %s to run "
                   "`enfilade change sign %s` within 14 days",
                   c->reason.text, who != NULL ? who : "its holders", c->id);
}

static int propose(struct remote *r, struct bytes note, struct change_record *c, struct err *err)
{
    TRY(open_record(r, note, &c->record, c->id, c->topic, err));
    struct proposal p = {.remote = r, .record = c->record};
    TRY(change_record_each(r, c->record->record.owner, NULL, delete_if_obsolete, &p, err));

    TRY(post_and_load(r, c, note, err));
    if (own_role_key(r, c) != NULL)
        TRY(change_record_sign(r, c, err));
    if (c->state == CHANGE_APPLIED)
        return 0;
    return ask_for_signatures(c, err);
}

int change_record_propose(struct remote *r, struct bytes note, char ret_id[CHANGE_ID_LEN + 1], struct err *err)
{
    struct change_record c = {.record = NULL};
    int rc = propose(r, note, &c, err);
    memcpy(ret_id, c.id, sizeof(c.id));
    clear(&c);
    return rc;
}
