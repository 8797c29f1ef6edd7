/* set_aside_report: compares the rows with the state of their secrets. */
#include "node/documents/set_aside_report.h"
#include "common/base/cleanup.h"
#include "common/documents/team.h"
#include "node/documents/record_store.h"
#include "node/documents/set_aside.h"
#include <string.h>

_Static_assert(sizeof(struct set_aside_position) == SECRET_LISTING_POSITION_LEN, "as in other listings");

static int begin_listing(const struct msg_secrets_get *request, struct set_aside_cursor *ret)
{
    const bool has_owner = request->owner.len == ED25519_PUBLIC_LEN;
    const bool has_id = has_owner && request->id.len == ENVELOPE_ID_LEN;
    *ret = set_aside_begin(has_owner ? request->owner.p : NULL, has_id ? request->id.p : NULL);
    if (request->owner.len + request->id.len != ret->common_len)
        return ERR_FORMAT;
    if (request->after.len == 0)
        return 0;

    if (request->after.len != sizeof(ret->at) || memcmp(request->after.p, &ret->at, ret->common_len) != 0)
        return ERR_FORMAT;
    memcpy(&ret->at, request->after.p, sizeof(ret->at));
    return 0;
}

int set_aside_report_list(struct store_txn *t, const struct msg_secrets_get *request, struct secret_page *ret)
{
    struct set_aside_cursor c;
    TRY(begin_listing(request, &c));
    ret->message = (struct message){.type = MESSAGE_SECRETS,
                                    .secrets = {.versions.at = ret->versions, .records.at = ret->records}};

    struct msg_secrets *m = &ret->message.secrets;
    for (size_t i = 0; i < SECRET_LISTING_PAGE; i++) {
        const int rc = set_aside_next(t, &c);
        if (rc != 0)
            return rc == ERR_NOT_FOUND ? 0 : rc;

        ret->rows[i] = c.row;
        if (c.row.type == DOCUMENT_RECORD)
            ret->records[m->records.count++] = secret_listing_entry(&ret->rows[i]);
        else
            ret->versions[m->versions.count++] = secret_listing_entry(&ret->rows[i]);
    }

    memcpy(ret->chunks[0].last.at, &c.at, sizeof(c.at));
    m->next = BYTES(ret->chunks[0].last.at, sizeof(c.at));
    return 0;
}

/* Without a status, only a hold sets blocked_below. */
static bool needs_holder(struct store_txn *t, const struct feed_row *row)
{
    struct shelf_secret secret = {.issued_ms = 0};
    if (record_store_read_secret(t, row->owner, row->id, &secret) != 0)
        return true;
    if (row->type == DOCUMENT_RECORD)
        return secret.best.generation != 0 && secret_state_access(&secret.state, secret.best) == SECRET_BLOCKED;

    const struct secret_version v = {row->version, row->origin != 0 ? row->origin : row->version};
    return secret_state_prefers(&secret.state, v, secret.best) && !secret_state_is_closed(&secret.state, v);
}

static void write_name(struct store_txn *t, const struct feed_row *row, char ret[SECRET_NAME_MAX + 1])
{
    struct bytes note;
    CLEANUP_POINTER(document_unref) struct document *d = NULL;
    hex_encode(BYTES_OF(row->id), ret);
    if (set_aside_note(t, row->hash, &note) != 0 || document_parse_note(note, "store", &d, NULL) != 0)
        return;

    const char *name = team_signature_of(d).name;
    if (name[0] != '\0')
        words_copy(ret, SECRET_NAME_MAX + 1, name);
}

/* After a new owner has taken over all of a team's prefixes, nobody is left who could adopt or replace a version. */
static bool is_beyond_adoption(const struct document *root, const struct feed_row *row)
{
    if (root == NULL || row->type == DOCUMENT_RECORD)
        return false;

    for (size_t i = 0; i < root->root.owner_count; i++)
        if (memcmp(root->root.owners[i].key.public, row->owner, ED25519_PUBLIC_LEN) == 0)
            return false;
    return true;
}

void set_aside_report_names(struct store_txn *t, const struct document *root, struct set_aside_names *ret)
{
    struct set_aside_cursor c = set_aside_begin(NULL, NULL);
    ret->count = 0;
    for (unsigned i = 0; i < SET_ASIDE_READS_MAX; i++) {
        if (set_aside_next(t, &c) != 0)
            return;
        if (is_beyond_adoption(root, &c.row) || !needs_holder(t, &c.row))
            continue;

        if (ret->count < SET_ASIDE_NAMES_MAX)
            write_name(t, &c.row, ret->at[ret->count]);
        ret->count++;
        memset(c.at.version, 0xff, sizeof(c.at.version)); /* skip this secret's other rows */
    }
}
