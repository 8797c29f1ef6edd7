/* withdrawal_request: accepts a request only if writing its values again gives the same text. */
#include "common/documents/withdrawal_request.h"
#include "common/base/cleanup.h"
#include "common/base/split.h"
#include "common/documents/schema.h"
#include <stdio.h>
#include <string.h>

#define KEY_NAME "owner"

void withdrawal_request_topic(const struct withdrawal *w, char ret[WITHDRAWAL_TOPIC_SIZE])
{
    char owner[2 * sizeof(w->owner) + 1], envelope[2 * sizeof(w->envelope) + 1];
    hex_encode(BYTES_OF(w->owner), owner);
    hex_encode(BYTES_OF(w->envelope), envelope);
    (void)snprintf(ret, WITHDRAWAL_TOPIC_SIZE, WITHDRAWAL_TOPIC_PREFIX "%s/%s", owner, envelope);
}

static void write_text(const char *network, const struct withdrawal *w, struct buf *ret)
{
    buf_init(ret, WITHDRAWAL_REQUEST_MAX);
    buf_printf(ret, "enfilade: withdrawal/v1\nnetwork: %s\n", network);
    write_hex(ret, "owner: ", BYTES_OF(w->owner));
    write_hex(ret, "envelope: ", BYTES_OF(w->envelope));
    buf_printf(ret, "least_generation: %llu\n", (unsigned long long)w->least_generation);
}

int withdrawal_request_sign(const char *network, const struct withdrawal *w, const struct ed25519_signer *signer,
                            struct buf *ret_note, struct err *err)
{
    buf_init(ret_note, WITHDRAWAL_REQUEST_MAX);
    if (memcmp(signer->public, w->owner, sizeof(w->owner)) != 0)
        return err_set(err, ERR_SIGNATURE, "only the owner of a secret can withdraw it");

    CLEANUP(buf_done) struct buf text;
    write_text(network, w, &text);
    if (!buf_ok(&text))
        return err_nomem(err);
    return note_sign_by(buf_view(&text), KEY_NAME, signer, ret_note, err);
}

static int read_values(struct bytes text, struct withdrawal *w)
{
    struct cursor c = {text};
    (void)cursor_line_value(&c);
    (void)cursor_line_value(&c);

    TRY(hex_decode(cursor_line_value(&c), w->owner, sizeof(w->owner)));
    TRY(hex_decode(cursor_line_value(&c), w->envelope, sizeof(w->envelope)));

    struct bytes digits = cursor_line_value(&c);
    for (size_t i = 0; i < digits.len; i++) /* other characters and overflows fail the comparison of the texts */
        w->least_generation = w->least_generation * 10 + (digits.p[i] & 0x0fu);
    return w->least_generation >= 1 && w->least_generation <= VERSION_MAX ? 0 : ERR_FORMAT;
}

static int check_text(const char *network, struct bytes text, struct withdrawal *w)
{
    struct buf again;
    TRY(read_values(text, w));
    write_text(network, w, &again);
    bool is_same = buf_ok(&again) && bytes_equal(text, buf_view(&again));
    buf_done(&again);
    return is_same ? 0 : ERR_FORMAT;
}

int withdrawal_request_open(const char *network, struct bytes note, struct withdrawal *ret, struct err *err)
{
    if (note.len > WITHDRAWAL_REQUEST_MAX)
        return err_set(err, ERR_TOO_LONG, "a withdrawal has at most %u bytes", WITHDRAWAL_REQUEST_MAX);

    struct bytes text;
    struct withdrawal w = {.least_generation = 0};
    struct note_key owner;
    TRY(note_text(note, &text, err));
    if (check_text(network, text, &w) != 0 || note_key_make(KEY_NAME, w.owner, &owner) != 0)
        return err_set(err, ERR_FORMAT, "this is not a withdrawal for the network %s", network);

    /* The key in the text must have signed, so that nobody can withdraw another owner's secret. */
    bool has_signed = false;
    TRY(note_verify_forms(SIGNATURE_ANY_FORM, note, &owner, 1, &has_signed, &text, err));
    if (!has_signed)
        return err_set(err, ERR_SIGNATURE, "the withdrawal is not signed by the secret's owner");

    *ret = w;
    return 0;
}
