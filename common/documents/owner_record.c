/* owner_record: begins, signs and compares records. */
#include "common/documents/owner_record.h"
#include "common/documents/team.h"
#include "common/documents/write.h"
#include <string.h>

void owner_record_begin(const char *network, const uint8_t owner[ED25519_PUBLIC_LEN], const uint8_t id[ENVELOPE_ID_LEN],
                        const char *name, const struct document *previous, uint64_t number, uint64_t now_ms,
                        struct document *ret)
{
    struct owner_record *o = &ret->record;
    memset(ret, 0, sizeof(*ret));
    ret->type = DOCUMENT_RECORD;
    ret->version = number;
    ret->issued_ms = now_ms - now_ms % 1000;
    WORDS_COPY(ret->network, network);

    if (previous != NULL)
        *o = previous->record;
    o->undo = o->bounds;
    o->destroys = o->is_approved = false;

    memcpy(o->owner, owner, sizeof(o->owner));
    memcpy(o->id, id, sizeof(o->id));
    WORDS_COPY(o->secret_name, name != NULL ? name : "");
}

int owner_record_sign(const struct document *record, const struct ed25519_signer *signer, struct buf *ret_note,
                      struct err *err)
{
    CLEANUP(buf_done) struct buf text = {0};
    buf_init(ret_note, OWNER_RECORD_MAX);
    if (memcmp(signer->public, team_signature_of(record).key, ED25519_PUBLIC_LEN) != 0)
        return err_set(err, ERR_SIGNATURE, "only the owner of a secret can sign its record");

    TRY(document_write(record, &text, err));
    return note_sign_by(buf_view(&text), OWNER_RECORD_KEY_NAME, signer, ret_note, err);
}

bool owner_record_is_for(const struct document *record, const uint8_t owner[ED25519_PUBLIC_LEN],
                         const uint8_t id[ENVELOPE_ID_LEN])
{
    return memcmp(record->record.id, id, ENVELOPE_ID_LEN) == 0 &&
           memcmp(record->record.owner, owner, ED25519_PUBLIC_LEN) == 0;
}

bool owner_record_replaces(const struct document *a, const struct document *b)
{
    if (b == NULL)
        return true;

    const struct secret_bounds *x = &a->record.bounds, *y = &b->record.bounds;
    if (a->version != b->version)
        return a->version > b->version;
    if (x->removed_below != y->removed_below)
        return x->removed_below > y->removed_below;
    if (x->withdrawn_below != y->withdrawn_below)
        return x->withdrawn_below > y->withdrawn_below;
    return memcmp(a->hash, b->hash, HASH_LEN) > 0;
}
