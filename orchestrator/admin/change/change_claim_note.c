/* change_claim_note: accepts a claim only if writing its values again gives the same text. */
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/split.h"
#include "common/base/value_text.h"
#include "orchestrator/admin/change/change_claim.h"
#include <inttypes.h>
#include <string.h>

#define KEY_NAME "status"

static void write_text(const struct change *c, const struct change_claim *claim, struct buf *ret)
{
    buf_init(ret, CHANGE_CLAIM_MAX);
    buf_printf(ret, "enfilade: change-claim/v1\nnetwork: %s\nchange: ", c->network);
    buf_hex(ret, BYTES_OF(c->hash));
    buf_printf(ret, "\nstep: %" PRIu64 "\nstatus: %" PRIu64 "\ntime: %s\n", claim->phase, claim->status_version,
               time_text(claim->time_ms).text);
}

int change_claim_sign(const struct change *c, const struct change_claim *claim, const struct ed25519_signer *key,
                      struct buf *ret_note, struct err *err)
{
    CLEANUP(buf_done) struct buf text;
    buf_init(ret_note, CHANGE_CLAIM_MAX);
    write_text(c, claim, &text);
    if (!buf_ok(&text))
        return err_nomem(err);
    return note_sign_by(buf_view(&text), KEY_NAME, key, ret_note, err);
}

/* Other characters and overflows fail the comparison of the texts. */
static uint64_t next_number(struct cursor *c)
{
    struct bytes digits = cursor_line_value(c);
    uint64_t number = 0;
    for (size_t i = 0; i < digits.len; i++)
        number = number * 10 + (digits.p[i] & 0x0fu);
    return number;
}

static int read_text(const struct change *c, struct bytes text, struct change_claim *claim)
{
    struct cursor lines = {text};
    for (unsigned i = 0; i < 3; i++)
        (void)cursor_line_value(&lines);

    claim->phase = next_number(&lines);
    claim->status_version = next_number(&lines);

    char time[CLOCK_TEXT_LEN + 1] = "";
    struct bytes value = cursor_line_value(&lines);
    if (value.len == CLOCK_TEXT_LEN)
        memcpy(time, value.p, value.len);
    TRY(clock_parse(time, &claim->time_ms));

    CLEANUP(buf_done) struct buf again;
    write_text(c, claim, &again);
    const bool is_same = buf_ok(&again) && bytes_equal(text, buf_view(&again));
    return is_same && claim->phase >= 1 && claim->phase <= c->phase_count ? 0 : ERR_FORMAT;
}

int change_claim_open(const struct change *c, const struct document *root, struct bytes note, struct change_claim *ret)
{
    struct bytes text;
    if (note.len > CHANGE_CLAIM_MAX || note_text(note, &text, NULL) != 0)
        return ERR_FORMAT;
    struct change_claim claim = {.phase = 0};
    TRY(read_text(c, text, &claim));

    const struct role_keys *role = &change_root_for(c, claim.phase - 1, root)->root.role[ROLE_STATUS];
    for (size_t i = 0; i < role->count; i++) {
        struct note_key key;
        bool has_signed = false;
        TRY(note_key_make(KEY_NAME, role->keys[i].public, &key));
        if (note_verify(note, &key, 1, &has_signed, &text, NULL) == 0 && has_signed) {
            *ret = claim;
            return 0;
        }
    }
    return ERR_SIGNATURE;
}
