/* handlers: what a worker does for each kind of request. */
#include "node/tokend/handlers.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/ledger/checkpoint.h"
#include "node/token/ids.h"
#include "node/tokend/canary.h"
#include "node/tokend/counts.h"
#include "node/tokend/release.h"
#include "node/tokend/tpm_check.h"
#include "node/tokend/tpm_files.h"
#include "proto/counts_state.h"
#include <stdio.h>
#include <string.h>

#define PROVEN_MS 5000
#define SWEEP_FIRST_COUNT 16 /* objects; destroying all of a large batch could take a whole deadline */

int handlers_prove(struct server *s, struct err *err)
{
    TRY(canary_run(&s->vault, err));
    s->proven_ms = clock_system_monotonic_ms();
    return 0;
}

static int look_again(struct server *s, struct err *err)
{
    vault_close(s->config, &s->vault);
    int rc = vault_open(s->config, &s->vault, err);
    s->vault.stuck = rc != 0;
    return rc == 0 ? 0 : err_wrap(err, ERR_UNAVAILABLE, "the token cannot be opened again");
}

/* Such a worker sees a change of the token only when it logs in again. */
static bool has_private_copy(const struct server *s)
{
    return s->config->softhsm_conf[0] != '\0' && s->vault.p.token[PKCS11_MAIN].is_softhsm;
}

/* Logs in again if `enfilade-tokend key` has changed the token. */
static int follow_changes(struct server *s, struct err *err)
{
    uint64_t stamp = 0;
    TRY(vault_stamp(s->config, &stamp, err));
    return stamp == s->vault.stamp ? 0 : look_again(s, err);
}

static bool meets(const struct release *r, const uint8_t rule[HASH_LEN])
{
    for (size_t i = 0; i < r->met_count; i++)
        if (hash_equal(r->met[i], rule))
            return true;
    return false;
}

/* The key may have been made on another host that shares the HSM. A request for a key that does not exist costs one
 * search for each type that fits, and never a login. */
static int find_new_key(struct server *s, const struct release *r, struct err *err)
{
    struct owner_key key = {.use = r->input.use};
    bool exists = false;
    if (has_private_copy(s) || vault_owner_key(&s->vault, r->input.use, r->key_id) != NULL)
        return 0;
    memcpy(key.id, r->key_id, HASH_LEN);
    for (; key.type < KEY_TYPE_COUNT && !exists; key.type++)
        if (sign_scheme_fits(r->input.scheme, key.type))
            TRY(keys_owner_exists(&s->vault.p, &key, &exists, err));
    return exists ? look_again(s, err) : 0;
}

/* By the rules that the token has now: a key can be given one while the node serves. release_make names a missing
 * key. */
static int check_rules(struct server *s, const struct release *r, struct err *err)
{
    TRY(follow_changes(s, err));
    TRY(find_new_key(s, r, err));
    const struct owner_key *found = vault_owner_key(&s->vault, r->input.use, r->key_id);
    if (found == NULL)
        return 0;
    struct owner_key key = *found;
    if (!has_private_copy(s))
        TRY(keys_rules_read(&s->vault.p, &key, err));
    for (size_t i = 0; i < key.rule_count; i++)
        if (!meets(r, key.rules[i]))
            return err_set(err, ERR_POLICY,
                           "the chain's template is weaker than the key's, or the current policy has no template with "
                           "the name given to `enfilade-tokend key --weakest`");
    return 0;
}

/* The objects of a release are destroyed after its answer has left. Modules have no common code for a lack of room, so
 * any refusal is tried once more, alone and without them. If that helps, this worker keeps fewer from then on. */
static int make_release(struct server *s, const struct release *r, const struct parts *offered, struct err *err)
{
    struct vault *v = &s->vault;
    vault_sweep(v, SWEEP_FIRST_COUNT);

    v->garbage_max = s->garbage_max;
    const int rc = release_make(v, r, offered, &s->scratch, err);
    v->garbage_max = 0;
    const bool may_gain_room = s->garbage_max > 0 || offered->count > 0;
    if (rc != ERR_TOKEN || !may_gain_room || v->is_stale)
        return rc;

    /* If the module has reconnected instead, the handles of those objects may belong to others by now. */
    if (vault_confirm(v, NULL) != 0)
        return rc;
    vault_sweep(v, VAULT_GARBAGE_MAX);
    parts_await(offered);

    TRY(release_make(v, r, &(struct parts){}, &s->scratch, err));
    s->garbage_max /= 2;
    return 0;
}

static int on_release(struct server *s, const struct message *m, struct message *reply, struct err *err)
{
    struct request_self self = vault_self(&s->vault, s->config);
    struct release r;
    TRY(tpm_check_release(&m->token_release, &self, &r, err));
    if (r.input.use != KEY_USE_NONE)
        TRY(check_rules(s, &r, err));

    if (s->part.fd >= 0) {
        release_keep_part(&r, &s->part);
        return make_release(s, &r, &(struct parts){}, err);
    }

    CLEANUP(parts_close)
    struct parts offered = parts_offer(s->queue, BYTES(s->record, s->record_len), r.share_count, s->config->workers);
    TRY(make_release(s, &r, &offered, err));
    TRY(counts_add_release(&m->token_release, r.input.use != KEY_USE_NONE, err));
    reply->type = MESSAGE_TOKEN_ANSWER;
    reply->token_answer.answer = buf_view(&s->scratch);
    return 0;
}

static int on_repair(struct server *s, const struct message *m, struct message *reply, struct err *err)
{
    vault_sweep(&s->vault, SWEEP_FIRST_COUNT);
    reply->type = MESSAGE_TOKEN_REPAIRED;
    TRY(transfer_run(&s->vault, s->config, &m->token_repair, &s->transferred, &reply->token_repaired, err));

    const bool is_question = m->token_repair.is_query != 0 || m->token_repair.step == TOKEN_ACTION_CONSENTS;
    return is_question ? 0 : counts_add_repair(&m->token_repair, err);
}

/* The text is made here: the log key signs checkpoints of this node's own log and nothing else. */
static int on_sign(struct server *s, const struct message *m, struct message *reply, struct err *err)
{
    struct checkpoint c = {.size = m->token_sign.size};
    if (m->token_sign.root.len != HASH_LEN)
        return err_set(err, ERR_FORMAT, "sign: the root has %zu bytes", m->token_sign.root.len);
    memcpy(c.root, m->token_sign.root.p, HASH_LEN);
    (void)snprintf(c.origin, sizeof(c.origin), "%s/%s/log", s->config->network, s->config->node);
    checkpoint_text(&c, &s->scratch);
    if (!buf_ok(&s->scratch))
        return err_set(err, ERR_NOMEM, "sign: out of memory");
    TRY(vault_sign(&s->vault, KEY_LOG, buf_view(&s->scratch), s->sig, err));
    reply->type = MESSAGE_TOKEN_SIGNATURE;
    reply->token_signature.signature = BYTES_OF(s->sig);
    return 0;
}

/* So is this one: the mirror key signs cosignatures on other nodes' checkpoints and nothing else. */
static int on_cosign(struct server *s, const struct message *m, struct message *reply, struct err *err)
{
    struct request_self self = vault_self(&s->vault, s->config);
    TRY(request_cosign(&m->token_cosign, &self, &s->scratch, err));
    TRY(vault_sign(&s->vault, KEY_MIRROR, buf_view(&s->scratch), s->sig, err));
    reply->type = MESSAGE_TOKEN_SIGNATURE;
    reply->token_signature.signature = BYTES_OF(s->sig);
    return 0;
}

/* Writes the fingerprints of all keys, or the ids of those without a weakest template. */
static void put_ids(const struct owner_key *keys, size_t count, bool wants_all, struct buf *out)
{
    for (const struct owner_key *k = keys; k < keys + count; k++) {
        uint8_t fingerprint[HASH_LEN];
        if (wants_all) {
            keys_owner_fingerprint(k, fingerprint);
            buf_put(out, BYTES_OF(fingerprint));
        } else if (k->rule_count == 0) {
            buf_put(out, BYTES_OF(k->id));
        }
    }
}

/* Into s->scratch, as the token is now. */
static int list_ids(struct server *s, bool wants_all, struct err *err)
{
    TRY(follow_changes(s, err));
    if (has_private_copy(s)) {
        put_ids(s->vault.owner_keys, s->vault.owner_key_count, wants_all, &s->scratch);
    } else {
        struct owner_key keys[KEYS_OWNER_MAX];
        size_t count = 0;
        TRY(keys_owner_list(&s->vault.p, keys, &count, err));
        for (size_t i = 0; wants_all && i < count; i++)
            TRY(keys_owner_read_public(&s->vault.p, &keys[i], err));
        put_ids(keys, count, wants_all, &s->scratch);
    }
    return buf_ok(&s->scratch) ? 0 : err_nomem(err);
}

static int on_public(struct server *s, const struct message *m, struct message *reply, struct err *err)
{
    reply->type = MESSAGE_TOKEN_PUBLIC;
    if (m->token_public_get.only_workers != 0) {
        reply->token_public = (struct msg_token_public){.workers = s->config->workers};
        reply->token_public.counts_fault = bytes_str(counts_fault());
        reply->token_public.tpm_check = tpm_files_report();
        return 0;
    }

    if (clock_system_monotonic_ms() - s->proven_ms >=
        PROVEN_MS) /* an idle node asks this to learn whether its token is there */
        TRY(handlers_prove(s, err));

    const bool wants_all = m->token_public_get.with_unprotected == IDS_OF_ALL_KEYS;
    if (m->token_public_get.with_unprotected != 0)
        TRY(list_ids(s, wants_all, err));
    if (wants_all) {
        reply->token_public = (struct msg_token_public){.signing_keys = buf_view(&s->scratch)};
        return 0;
    }

    const struct dialect *d = &s->config->dialect;
    const struct keys *k = &s->vault.keys;
    reply->token_public = (struct msg_token_public){
        .identity = buf_view(&s->identity),
        .kem = keys_public(k, KEY_KEM),
        .seal = keys_public(k, KEY_SEAL),
        .peer = keys_public(k, KEY_PEER),
        .log = keys_public(k, KEY_LOG),
        .mirror = keys_public(k, KEY_MIRROR),
        .profile = d->profile,
        .tag_profile = d->tag_profile != d->profile ? d->tag_profile : 0,
        .unprotected = buf_view(&s->scratch),
        .next_keys = keys_next_public(k),
    };
    return 0;
}

static const struct {
    enum message_type type;
    int (*handle)(struct server *s, const struct message *m, struct message *reply, struct err *err);
} handlers[] = {
    {MESSAGE_TOKEN_RELEASE, on_release},   {MESSAGE_TOKEN_SIGN, on_sign},     {MESSAGE_TOKEN_COSIGN, on_cosign},
    {MESSAGE_TOKEN_PUBLIC_GET, on_public}, {MESSAGE_TOKEN_REPAIR, on_repair},
};

int handlers_run(struct server *s, const struct message *m, struct message *reply, struct err *err)
{
    for (size_t i = 0; i < sizeof(handlers) / sizeof(handlers[0]); i++)
        if (handlers[i].type == m->type)
            return handlers[i].handle(s, m, reply, err);
    return err_set(err, ERR_ORDER, "%s is not served here", message_name(m->type));
}
