/* entry_row: recomputes the commitments and hashes that lead from each part of a row to its entry. */
#include "common/documents/entry_row.h"
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include "common/base/mutant.h"
#include "common/documents/approval.h"
#include "common/documents/secret_name.h"
#include "common/walk/link.h"
#include <stdio.h>

unsigned entry_row_expected(const struct msg_entry *e)
{
    const unsigned parts = ROW_DETAILS | ROW_NAME | (e->approvers.count > 0 ? ROW_APPROVALS : 0);
    if (entry_is_grant(e))
        return parts | ROW_SALT;
    return e->type == ENTRY_DENY || e->type == ENTRY_DOCUMENT ? parts : 0;
}

/* ---- details */

bool entry_row_commits_to(struct bytes commitment, const char *label, struct bytes salt, struct bytes a, struct bytes b)
{
    uint8_t hash[HASH_LEN];
    struct th *t = th_begin(label);
    th_add(t, salt);
    th_add(t, a);
    th_add(t, b);
    th_finish(t, hash);
    return bytes_equal(commitment, BYTES_OF(hash));
}

static bool is_name_of_id(const char *network, const struct msg_entry_details *d)
{
    char name[SECRET_NAME_MAX + 1];
    uint8_t id[ENVELOPE_ID_LEN];
    WORDS_COPY_BYTES(name, d->name);
    secret_name_id(network, d->owner.p, name, id);
    return bytes_is(d->name, name) && bytes_equal(d->id, BYTES_OF(id));
}

bool entry_row_details_fit(const char *network, const struct msg_entry *e, struct bytes salt,
                           const struct msg_entry_details *d)
{
    if (d->type.len > 0 && e->type == ENTRY_DOCUMENT)
        return true; /* the document is about no secret */
    if (d->owner.len != ED25519_PUBLIC_LEN || d->id.len != ENVELOPE_ID_LEN)
        return false;
    if (d->name.len > 0 && !is_name_of_id(network, d))
        return false;
    if (!entry_is_grant(e))
        return true;

    return entry_row_commits_to(e->secret, "commit-secret", salt, d->owner, d->id) &&
           entry_row_commits_to(e->subject, "commit-subject", salt, d->device, d->device_key);
}

/* Returns 0 if they are false. */
static unsigned parts_of_details(const char *network, const struct msg_entry *e, const struct msg_salt *row)
{
    CLEANUP_POINTER(message_free) struct message *m = NULL;
    if (message_unpack(MESSAGE_ENTRY_DETAILS, row->details, &m, NULL) != 0)
        return 0;

    const struct msg_entry_details *d = &m->entry_details;
    const bool is_about_secret = d->type.len == 0;
    if (!is_about_secret && e->type != ENTRY_DOCUMENT)
        return 0;
    if (!entry_row_details_fit(network, e, row->salt, d) && !mutant("ROW_COMMITMENTS"))
        return 0;
    return is_about_secret && d->name.len == 0 ? ROW_DETAILS : ROW_DETAILS | ROW_NAME;
}

/* ---- approvals and inputs */

static bool approvals_fit(const struct msg_entry *e, struct bytes notes, bool may_be_standing)
{
    CLEANUP(buf_done) struct buf proven;
    buf_init(&proven, (e->approvers.count + 1) * APPROVAL_MAX);
    for (size_t i = 0; i < e->approvers.count; i++) {
        struct approval a;
        if (approval_proves(notes, e, i, &a, &(struct err){0}) != 0)
            return false;
        if (a.kind == APPROVAL_STANDING && !may_be_standing)
            return false;
        approval_note(&a, &proven);
    }
    return bytes_equal(notes, buf_view(&proven)); /* nothing may follow them */
}

/* A standing approval names no walk, so any holder could add one. */
static bool ending_fits(const struct msg_entry *e, struct bytes ending)
{
    CLEANUP_POINTER(message_free) struct message *m = NULL;
    if (e->type != ENTRY_DENY || message_unpack(MESSAGE_REQUEST_ENDING, ending, &m, NULL) != 0)
        return false;

    const struct msg_entry approvals = entry_row_approvals_of(e, &m->request_ending);
    return approvals_fit(&approvals, m->request_ending.notes, false) || mutant("ROW_ENDING");
}

/* Every node of a walk logs the same walk id, so any one node's input also proves what the key's node was asked. */
static bool is_of_walk(const struct msg_key_input *k, const struct msg_link_body *link, struct bytes walk_id)
{
    struct sid_fields f = {.network = link->network};
    uint8_t sid[HASH_LEN], computed[WALK_ID_LEN];
    if (k->device_key.len != HASH_LEN || k->client_nonce.len != NONCE_LEN)
        return false;

    memcpy(f.eid, link->eid.p, HASH_LEN);
    memcpy(f.client_key_hash, k->device_key.p, HASH_LEN);
    memcpy(f.client_nonce, k->client_nonce.p, NONCE_LEN);
    sha256(k->chain, f.chain_hash);
    context_sid(&f, sid);
    context_walk_id(sid, computed);

    return bytes_equal(link->chain_hash, BYTES_OF(f.chain_hash)) && bytes_equal(link->sid, BYTES_OF(sid)) &&
           bytes_equal(walk_id, BYTES_OF(computed));
}

static bool input_fits(const struct msg_entry *e, struct bytes input)
{
    CLEANUP_POINTER(message_free) struct message *m = NULL;
    CLEANUP_POINTER(message_free) struct message *link = NULL;
    if (message_unpack(MESSAGE_KEY_INPUT, input, &m, NULL) != 0)
        return false;

    uint8_t hash[HASH_LEN];
    sha256(m->key_input.link_body, hash);
    return bytes_equal(e->link_hash, BYTES_OF(hash)) && link_parse(m->key_input.link_body, &link, NULL) == 0 &&
           is_of_walk(&m->key_input, &link->link_body, e->walk_id);
}

/* ---- whole rows */

/* `parts` is 0 if the field is false. */
static void take_field(struct entry_row *r, struct bytes *field, enum row_part part, unsigned parts)
{
    r->parts |= parts;
    if (parts == 0) {
        r->false_parts |= part;
        *field = BYTES_NONE;
    }
}

struct entry_row entry_row_verify(const char *network, const struct msg_entry *e, const struct msg_salt *row)
{
    struct entry_row r = {.views = *row};
    if (row->salt.len > 0)
        take_field(&r, &r.views.salt, ROW_SALT, entry_is_grant(e) && row->salt.len == SALT_LEN ? ROW_SALT : 0);
    if (row->details.len > 0)
        take_field(&r, &r.views.details, ROW_DETAILS, parts_of_details(network, e, row));
    if (row->approvals.len > 0)
        take_field(&r, &r.views.approvals, ROW_APPROVALS, approvals_fit(e, row->approvals, true) ? ROW_APPROVALS : 0);
    if (row->input.len > 0)
        take_field(&r, &r.views.input, ROW_INPUT, input_fits(e, row->input) || mutant("ROW_INPUT") ? ROW_INPUT : 0);
    if (row->ending.len > 0)
        take_field(&r, &r.views.ending, ROW_ENDING, ending_fits(e, row->ending) ? ROW_ENDING : 0);
    return r;
}

bool entry_row_merge(struct entry_row *to, const struct entry_row *from)
{
    const unsigned added = from->parts & ~to->parts;
    if ((added & (ROW_SALT | ROW_DETAILS | ROW_NAME)) != 0) {
        to->views.salt = from->views.salt;
        to->views.details = from->views.details;
        to->views.holders = from->views.holders;
    }
    if ((added & ROW_APPROVALS) != 0)
        to->views.approvals = from->views.approvals;
    if ((added & ROW_INPUT) != 0)
        to->views.input = from->views.input;
    if ((added & ROW_ENDING) != 0)
        to->views.ending = from->views.ending;

    to->parts |= added;
    return added != 0;
}

struct bytes entry_row_add_holder(struct bytes holders, const char *node, char storage[HOLDERS_MAX_LEN + 1])
{
    static const char omitted[] = HOLDERS_OMITTED;
    const size_t room = HOLDERS_MAX_LEN - strlen(omitted) - 1 - strlen(node);
    const bool is_cut = holders.len > room;
    if (is_cut)
        holders = BYTES(holders.p + holders.len - room, room);

    (void)snprintf(storage, HOLDERS_MAX_LEN + 1, "%s%.*s%s%s", is_cut ? omitted : "", PRINTF_BYTES(holders),
                   holders.len > 0 ? "," : "", node);
    return bytes_str(storage);
}
