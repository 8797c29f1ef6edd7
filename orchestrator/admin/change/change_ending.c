/* change_ending: compares a note with the three texts that are possible, so it parses nothing. */
#include "orchestrator/admin/change/change_ending.h"
#include "common/base/cleanup.h"
#include "common/base/mutant.h"
#include "common/documents/shelf_roots.h"

#define KEY_NAME "status"
#define NOTE_LEN_MAX 1024u

const char *change_ending_name(enum change_ending ending)
{
    static const char *const names[] = {
        [ENDING_APPLIED] = "applied", [ENDING_LOST] = "lost", [ENDING_CANCELLED] = "cancelled"};
    return names[ending];
}

static void write_text(const struct change *c, enum change_ending ending, struct buf *ret)
{
    buf_init(ret, NOTE_LEN_MAX);
    buf_printf(ret, "enfilade: change-ending/v1\nnetwork: %s\nchange: ", c->network);
    buf_hex(ret, BYTES_OF(c->hash));
    buf_printf(ret, "\nending: %s\n", change_ending_name(ending));
}

int change_ending_sign(const struct change *c, enum change_ending ending, const struct ed25519_signer *key,
                       struct buf *ret_note, struct err *err)
{
    CLEANUP(buf_done) struct buf text;
    buf_init(ret_note, NOTE_LEN_MAX);
    write_text(c, ending, &text);
    if (!buf_ok(&text))
        return err_nomem(err);
    return note_sign_by(buf_view(&text), KEY_NAME, key, ret_note, err);
}

static bool is_signed_by(const struct role_keys *role, struct bytes note)
{
    bool is_signed = false;
    for (size_t i = 0; i < role->count && !is_signed; i++) {
        struct note_key key;
        struct bytes text;
        if (note_key_make(KEY_NAME, role->keys[i].public, &key) != 0 ||
            note_verify(note, &key, 1, &is_signed, &text, NULL) != 0)
            return false;
    }
    return is_signed;
}

/* The change's own roots do not count, because nothing pins them. */
static bool is_from_status_key(const struct change *c, const struct shelf *live, struct bytes note)
{
    for (size_t i = shelf_roots_count(live); i-- > 0;) {
        const struct document *root = shelf_roots_at(live, i);
        if (root->version >= c->base_root->version && is_signed_by(&root->root.role[ROLE_STATUS], note))
            return true;
    }
    return mutant("ENDING_SIGNED");
}

enum change_ending change_ending_open(const struct change *c, const struct shelf *live, struct bytes note)
{
    struct bytes text;
    if (note.len > NOTE_LEN_MAX || note_text(note, &text, NULL) != 0)
        return ENDING_UNKNOWN;

    for (enum change_ending ending = ENDING_APPLIED; ending <= ENDING_CANCELLED; ending *= 2) {
        CLEANUP(buf_done) struct buf expected;
        write_text(c, ending, &expected);
        if (buf_ok(&expected) && bytes_equal(text, buf_view(&expected)))
            return is_from_status_key(c, live, note) ? ending : ENDING_UNKNOWN;
    }
    return ENDING_UNKNOWN;
}
