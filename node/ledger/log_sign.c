/* log_sign: judges the token's signature over what was prepared, and hands out receipts. */
#include "node/ledger/log_inside.h"
#include <string.h>

bool sign_may_ask(const struct node_log *l)
{
    return !l->asking && l->broken.code == 0 && log_monotonic(l) >= l->retry_at_ms;
}

void sign_failed(struct node_log *l, const struct err *err)
{
    l->asking = false;
    l->sign_err = *err;
    l->retry_at_ms = log_monotonic(l) + LOG_RETRY_MS;
    list_move_front(&l->waiting, &l->signing);
}

void sign_finish(struct node_log *l)
{
    l->asking = false;
    items_finish_all_signed(l, &l->signing);
    if (l->state == LOG_STARTING)
        log_ready(l, NULL);
}

/* Nothing that the token says is used before the public key has confirmed it. */
static int check_signature(struct node_log *l, const struct message *reply, struct buf *ret_note, struct err *err)
{
    struct checkpoint c = {.size = l->ask_size}, opened;
    struct buf text;
    if (reply->type != MESSAGE_TOKEN_SIGNATURE || reply->token_signature.signature.len != ED25519_SIGNATURE_LEN)
        return err_set(err, ERR_TOKEN, "the token's answer is not a signature");
    memcpy(c.origin, l->key.name, sizeof(c.origin));
    memcpy(c.root, l->ask_root, HASH_LEN);
    buf_init(&text, CHECKPOINT_MAX);
    checkpoint_text(&c, &text);
    int rc =
        buf_ok(&text) ? note_add(buf_view(&text), &l->key, reply->token_signature.signature, ret_note, err) : ERR_NOMEM;
    buf_done(&text);
    if (rc != 0 || !buf_ok(ret_note))
        return err_set(err, ERR_NOMEM, "no memory for a checkpoint");
    if (checkpoint_open(buf_view(ret_note), &l->key, &opened, err) != 0)
        return err_set(err, ERR_TOKEN, "the token's signature does not verify with key %s", l->key.name);
    return 0;
}

void sign_take(struct node_log *l, const struct message *reply, const struct err *err)
{
    struct buf note;
    struct err why = {0};
    buf_init(&note, CHECKPOINT_MAX);
    int rc = reply != NULL ? check_signature(l, reply, &note, &why) : ERR_TOKEN;
    if (reply == NULL)
        why = *err;
    if (l->halted || l->ask_size < l->head.size) { /* nobody wants it any more; or more was restored meanwhile */
        buf_done(&note);
        l->asking = false;
        list_move_front(&l->waiting, &l->signing);
    } else if (rc != 0) {
        buf_done(&note);
        sign_failed(l, &why);
    } else {
        buf_done(&l->head_note);
        l->head_note = note;
        l->head.size = l->ask_size;
        memcpy(l->head.root, l->ask_root, HASH_LEN);
        l->head_unsaved = true;
        l->signed_ms = log_monotonic(l);
        node_log_measure(l, l->signed_ms - l->asked_ms);
        l->sign_err = (struct err){.code = 0};
        if (l->on_signed != NULL && l->broken.code == 0)
            l->on_signed(l->head_arg, l->head.size, l->head.root, buf_view(&l->head_note));
        sign_finish(l);
    }
}

const char *sign_why_not(const struct node_log *l)
{
    return l->sign_err.code != 0 ? l->sign_err.text : "the token does not answer";
}
