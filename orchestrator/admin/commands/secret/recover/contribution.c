/* contribution: writes and parses a holder's answer, and derives the key of its shares at both ends. */
#include "orchestrator/admin/commands/secret/recover/contribution.h"
#include "common/base/value_text.h"
#include "common/crypto/keywrap.h"
#include "orchestrator/admin/change/change_lines.h"
#include <string.h>

#define TYPE "recovery-contribution"
#define WORD_MAX 64u

static void context(const struct contribution *c, uint8_t ret[HASH_LEN])
{
    struct th *t = th_begin("recovery-contribution");
    th_add(t, BYTES_OF(c->request_hash));
    th_add(t, BYTES_OF(c->key));
    th_add(t, BYTES_OF(c->point));
    th_finish(t, ret);
}

int contribution_begin(const struct recovery_request *r, const uint8_t key[EC_POINT_LEN], struct buf *out,
                       struct secret **ret_wrapping_key, struct err *err)
{
    struct ec_key *ephemeral = NULL;
    if (ec_key_new(&ephemeral) != 0)
        return err_nomem(err);

    struct contribution c = {.ciphertext.len = 0};
    uint8_t ctx[HASH_LEN];
    memcpy(c.request_hash, r->hash, HASH_LEN);
    memcpy(c.key, key, EC_POINT_LEN);
    ec_key_point(ephemeral, c.point);
    context(&c, ctx);
    int rc = recovery_share_sender_key(ephemeral, r->key, BYTES(r->mlkem, r->mlkem_len), ctx, &c.ciphertext,
                                       ret_wrapping_key, err);
    ec_key_free(ephemeral);
    TRY(rc);

    buf_printf(out, "enfilade: " TYPE "/v1\nrequest: %s\n", hex_text(BYTES_OF(c.request_hash)).text);
    recovery_request_put_base64(out, "key", BYTES_OF(c.key));
    recovery_request_put_base64(out, "point", BYTES_OF(c.point));
    if (c.ciphertext.len > 0)
        recovery_request_put_base64(out, "mlkem", BYTES_OF(c.ciphertext.at));
    return 0;
}

void contribution_add(const struct secret *wrapping_key, const struct secret *share, struct buf *out)
{
    uint8_t wrapped[RECOVERY_SEALED_LEN];
    if (share == NULL)
        buf_str(out, "share: none\n");
    else if (keywrap_wrap(wrapping_key, share, wrapped) == 0)
        recovery_request_put_base64(out, "share", BYTES_OF(wrapped));
    else
        out->failed = true;
}

void contribution_end(struct buf *out)
{
    buf_str(out, "end: " TYPE "\n");
}

/* A share's line that is not well-formed counts as a wrong share, so that it spoils only its own envelope. */
bool contribution_next(struct contribution *c, uint8_t ret[RECOVERY_SEALED_LEN])
{
    if (recovery_request_take_base64(&c->shares, "share", ret, RECOVERY_SEALED_LEN))
        return true;

    struct bytes line = BYTES_NONE;
    memset(ret, 0, RECOVERY_SEALED_LEN);
    return cursor_line(&c->shares, &line) == 0 && !bytes_is(line, "share: none");
}

int contribution_parse(struct bytes text, const struct recovery_request *r, struct contribution *ret, struct err *err)
{
    struct cursor in = {text};
    char type[WORD_MAX];
    if (!change_lines_text(&in, "enfilade", type, sizeof(type)) || !str_equal(type, TYPE "/v1"))
        return err_set(err, ERR_FORMAT, "it is not a contribution");

    bool is_whole = change_lines_hex(&in, "request", ret->request_hash, HASH_LEN);
    if (is_whole && !hash_equal(ret->request_hash, r->hash))
        return err_set(err, ERR_FORMAT, "it answers another request");

    ret->ciphertext.len = r->mlkem_len > 0 ? MLKEM_CIPHERTEXT_LEN : 0;
    is_whole =
        is_whole && recovery_request_take_base64(&in, "key", ret->key, EC_POINT_LEN) &&
        recovery_request_take_base64(&in, "point", ret->point, EC_POINT_LEN) &&
        (r->mlkem_len == 0 || recovery_request_take_base64(&in, "mlkem", ret->ciphertext.at, MLKEM_CIPHERTEXT_LEN));

    struct bytes line;
    ret->shares = in;
    for (size_t i = 0; is_whole && i < r->count; i++)
        is_whole = cursor_line(&in, &line) == 0;
    if (!is_whole || !bytes_is(in.left, "end: " TYPE "\n"))
        return err_set(err, ERR_FORMAT, "it is truncated or damaged");
    return 0;
}

int contribution_key(const struct contribution *c, const struct recovery_private *own, struct secret **ret_wrapping_key,
                     struct err *err)
{
    uint8_t ctx[HASH_LEN];
    context(c, ctx);
    return recovery_share_recipient_key(own, c->point, BYTES(c->ciphertext.at, c->ciphertext.len), ctx,
                                        ret_wrapping_key, err);
}
