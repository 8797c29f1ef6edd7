/* token_query: opens the tokens, and prints one fact about them. */
#include "node/tokend/token_query.h"
#include "common/base/cleanup.h"
#include "common/base/log.h"
#include "node/tokend/canary.h"
#include "node/tokend/init.h"
#include "node/tokend/mlkem_key.h"
#include "node/tokend/softhsm.h"
#include "node/tokend/watchdog.h"
#include "proto/key_places.h"
#include <stdio.h>
#include <unistd.h>

static int print(const char *text, struct err *err)
{
    if (text == NULL || fputs(text, stdout) < 0 || fflush(stdout) != 0)
        return err_set(err, ERR_IO, "the result cannot be printed");
    return 0;
}

static int list_token(const struct tokend_config *c, struct pkcs11 *p, enum pkcs11_token token, struct buf *out,
                      struct err *err)
{
    bool is_configured = false;
    TRY(softhsm_holds(c, BYTES_OF(p->token[token].serial), &is_configured, err));

    const char *elsewhere = p->token[token].is_softhsm ? KEY_PLACE_SOFTHSM : KEY_PLACE_HSM;
    return keys_list(p, token, is_configured ? KEY_PLACE_CONFIGURED : elsewhere, out, err);
}

/* vault_open removes its copy of SoftHSM's files, so the stored keys are listed in a login of this command's own. */
static int list_tokens(const struct tokend_config *copy, struct vault *v, struct buf *out, struct err *err)
{
    TRY(init_open_copy(copy, PKCS11_MAIN, &v->p, &(bool){false}, err));
    TRY(vault_load(v, err));
    TRY(mlkem_key_load(&v->p, &v->mlkem.seed, v->mlkem.public, err));

    TRY(list_token(copy, &v->p, PKCS11_MAIN, out, err));
    if (v->p.is_one_token)
        return 0;
    return list_token(copy, &v->p, PKCS11_LOG, out, err);
}

static void list_fingerprints(const struct vault *v, struct buf *out)
{
    buf_str(out, KEY_PLACES_WITH_FINGERPRINTS "\n");
    for (size_t i = 0; i < v->owner_key_count; i++) {
        uint8_t fingerprint[HASH_LEN];
        keys_owner_fingerprint(&v->owner_keys[i], fingerprint);
        buf_str(out, KEY_PLACES_FINGERPRINT);
        buf_hex(out, BYTES_OF(fingerprint));
        buf_str(out, "\n");
    }
}

int token_query_list(const struct tokend_config *c, bool with_fingerprints, struct err *err)
{
    static struct vault v;
    struct tokend_config copy;
    TRY(secret_setup(err));
    TRY(softhsm_copy(c, &copy, err));

    CLEANUP(buf_done) struct buf text;
    buf_init(&text, KEY_PLACES_MAX);
    watchdog_start(c->timeout_s);
    int rc = list_tokens(&copy, &v, &text, err);
    if (rc == 0 && with_fingerprints)
        list_fingerprints(&v, &text);
    vault_close(c, &v);
    watchdog_stop();
    TRY(rc);

    return print(buf_cstr(&text), err);
}

static int try_key(struct vault *v, enum key key, struct err *err)
{
    TRY(keys_trial_create(&v->p, key, true, err));
    TRY(keys_trial_load(&v->p, key, &v->keys, err));
    return canary_signature(v, key, err);
}

static int find_ed25519(struct vault *v, bool *ret, struct err *err)
{
    TRY(keys_exists(&v->p, KEY_LOG, ret, err));
    if (*ret)
        return 0;

    /* Only a token that works with another curve counts as lacking this one. */
    struct err why = {0};
    *ret = try_key(v, KEY_LOG, &why) == 0;
    int rc = 0;
    if (!*ret)
        rc = try_key(v, KEY_IDENTITY, err);

    int removed = keys_trial_remove_all(&v->p, rc == 0 ? err : NULL);
    if (rc != 0)
        return err_wrap(err, rc, "the token cannot generate a key (run enfilade-tokend probe to see what works)");
    if (!*ret)
        log_info("the token lacks Ed25519: %s", why.text);
    return removed;
}

int token_query_ed25519(const struct tokend_config *c, struct err *err)
{
    static struct vault v;
    struct tokend_config copy;
    TRY(secret_setup(err));
    TRY(softhsm_copy(c, &copy, err));

    bool has_ed25519 = false;
    int rc = init_open_copy(&copy, PKCS11_LOG, &v.p, &(bool){false}, err);
    if (rc == 0)
        rc = find_ed25519(&v, &has_ed25519, err);
    vault_close(c, &v);
    TRY(rc);

    return print(has_ed25519 ? "yes\n" : "no\n", err);
}
